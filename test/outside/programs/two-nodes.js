// Two processes in one cluster, with the default `listen` and the longest names. An actor moves from one to the other,
// their threads open a connection of their own, and the second process is killed, started again, and leaves.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { createSystem, node } from '@troupe/actors'
import { prometheus } from '@troupe/actors/metrics'
import { counter } from './counter.js'

// the two names differ only in case
const [FIRST, SECOND] = ['n'.repeat(64), 'N'.repeat(64)]
const [name = FIRST, cluster = `outside-${process.pid}`.padEnd(64, '-')] = process.argv.slice(2)
const options = { threads: 1, node: { name, cluster, join: name === FIRST ? [] : [FIRST], within: 60_000 } }
const system = await createSystem(options)

const secondIs = state =>
  new Promise(resolve =>
    system.on('nodeChanged', event => event.node === SECOND && event.to === state && resolve(event)),
  )

async function startSecond() {
  const up = secondIs('up')
  const child = fork(fileURLToPath(import.meta.url), [SECOND, cluster])
  child.once('exit', code => child.killed || code === 0 || process.exit(1))
  await up
  return child
}

if (name === FIRST) {
  console.log('taken:', await createSystem(options).catch(error => /is in use/.test(error.message) || error))
  let second = await startSecond()
  const ref = await system.spawn(counter)
  await ref.ask.add(1)
  await ref.move(node(SECOND))
  console.log('moved:', await ref.ask.add(1))

  const metrics = await prometheus(system)
  while (!/^troupe_path_count.*"unix"/m.test(await metrics.text())) for (let i = 0; i < 100; i++) await ref.ask.add(1)
  await metrics.close()
  console.log('threads are connected')

  const down = secondIs('down')
  second.kill('SIGKILL')
  console.log('down:', (await down).why)

  second = await startSecond()
  const again = await system.spawn(counter, undefined, { on: node(SECOND) })
  // more than any buffer on the way holds
  console.log('back:', (await again.ask.add('x'.repeat(2_999_999))).length)

  const left = secondIs('left')
  second.send('leave')
  await left
  console.log('after it has left:', (await again.ask.add('x')).length)
  await system.close()
} else {
  await once(process, 'message')
  await system.leave()
  process.disconnect()
}
