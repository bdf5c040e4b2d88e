import { mock } from 'node:test'
import { useSystem } from './fake-time.js'

const [threads, url] = process.argv.slice(2)
mock.timers.enable()
await useSystem({ threads: Number(threads), url, advance: ms => mock.timers.tick(ms) })
console.log('closed')
