// The `exit` listeners that code adds on worker threads.
import { expect, test } from 'vitest'
import { defining, project, runIn } from '../loading/project.ts'

const WORK = `TROUPE\nimport { createServer } from 'node:net'
  const listen = () => void process.on('exit', code => console.log('exit', code))
  export const job = offload(import.meta, 'job', listen)
  export const serve = offload(import.meta, 'serve', (port, ticks) => new Promise(done => {
    listen()
    setInterval(() => ticks[0]++, 1)
    const server = createServer().listen(0, '127.0.0.1', () => done(server.address().port))
  }))
  export const forget = offload(import.meta, 'forget', () => void process.on('exit', listen).off('exit', listen))
  ${defining('cart', 'listen()')}`
const NEXT = `TROUPE\n${defining('cart', '0').replace('state:', 'version: 2, upgrade: state => state, state:')}`

function run(main: string, ...flags: string[]): ReturnType<typeof runIn> {
  const imports = `TROUPE\nimport { cart, forget, job, serve } from './work.js'`
  return runIn(project({ 'work.js': WORK, 'next.js': NEXT, 'main.js': `${imports}\n${main}` }), ...flags, 'main.js')
}

test.each([
  ['close()', 'await system.close()', 'process.exitCode = 3'],
  ['upgrade()', `await system.upgrade(new URL('next.js', import.meta.url))`, 'process.exit(3)'],
])('after %s, exit listeners of threads run once, when the process exits', async (_, end, exit) => {
  const main = `const system = await createSystem({ threads: 1, blockedAfter: 0 })
    await Promise.all([system.run(job), (await system.spawn(cart)).ask.get()])
    ${end}
    console.log('last line')
    process.on('exit', () => (process.exitCode = 0))
    ${exit}`
  expect(await run(main)).toEqual({ stdout: 'last line\nexit 3\nexit 3', stderr: '' })
})

test('close() ends the timers, ports and servers of a thread that has exit listeners', async () => {
  const main = `const system = await createSystem({ threads: 0 })
    const [{ port1, port2 }, ticks] = [new MessageChannel(), new Int32Array(new SharedArrayBuffer(4))]
    port1.on('message', () => {})
    const port = await system.run(serve, port2, ticks)
    await system.close()
    ticks[0] = 0
    const server = (await import('node:net')).createServer().listen(port, '127.0.0.1', () => server.close())
    setTimeout(() => console.log('ticks', ticks[0]), 50)`
  expect(await run(main)).toEqual({ stdout: 'ticks 0\nexit 0', stderr: '' })
})

test('close() keeps only threads with exit listeners, and warns beyond 16 of them', async () => {
  const main = `for (const work of [...Array(17).fill(job), forget]) {
      const system = await createSystem({ threads: 0, blockedAfter: 0 })
      await system.run(work)
      await system.close()
    }`
  const twoCores = `import os from 'node:os'; import module from 'node:module'; os.availableParallelism = () => 2; module.syncBuiltinESMExports()`
  const { stdout, stderr } = await run(main, '--import', `data:text/javascript,${twoCores}`)
  expect(stdout.split('\n')).toEqual(Array.from({ length: 16 }, () => 'exit 0'))
  expect(stderr).toContain("more than 16 ended threads have 'exit' listeners")
})
