// A node of the recorded cluster. It runs the steps that its parent names, and answers each with its name.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, node, type Ref } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lockServer, mutex } from '@troupe/lock'
import { backup, replicas, replicated } from '@troupe/paxos'
import { available, ownersOf, session, sharded, stated } from '@troupe/ring'
import { account, ledger, post } from './actors.ts'

export type Step = keyof typeof steps

const DEADLINE_MS = 60_000
const POLL_MS = 20
const KEYS = ['key-1', 'key-2', 'key-3', 'key-4', 'key-5', 'key-6']

const [name, servers, folder] = process.argv.slice(2) as [string, string, string]
const system = await createSystem({
  threads: 0,
  askDeadline: DEADLINE_MS,
  dataDir: join(folder, name),
  node: { name, cluster: 'wire', over: nats({ servers }), expect: 1, within: DEADLINE_MS },
})

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await sleep(POLL_MS)
}
const group = (): Promise<Ref<typeof account>> => system.spawn(replicated(account))

const steps = {
  /** Each node calls every kind of host. */
  async call(): Promise<void> {
    const keys = await system.spawn(sharded(account, { name: 'keys', shards: 6 }))
    const posts = await system.spawn(sharded(available(post, { read: 2 }), { shards: 6 }))
    for (const key of KEYS) {
      await keys.at(key).ask.add(1)
      await stated(posts.at(key)).change(name)
      await session(posts.at(key)).ask.change(name)
    }
    await ownersOf(posts).inspect()
    const durable = await group()
    await durable.ask.add(1)
    await durable.ask.total()
    await durable.ask.fail().catch(() => {})
    const durableKeys = await system.spawn(sharded(replicated(account), { name: 'durable keys', shards: 2 }))
    await durableKeys.at(KEYS[0]!).ask.add(1)
    const door = mutex(await system.spawn(replicated(lockServer)), 'door')
    const held = await door.acquire({ wait: DEADLINE_MS })
    const next = door.acquire({ wait: DEADLINE_MS })
    await held.release()
    await (await next).release()
    await mutex(await system.spawn(replicated(lockServer)), name).acquire() // stays held, so the backup has a permit
  },
  /** An actor with timers, a watch and an open ask moves, and is stopped. */
  async move(): Promise<void> {
    const [moving, other] = [await system.spawn(account), await system.spawn(account)]
    await moving.ask.involve(other, other)
    await other.ask.involve(moving, moving)
    moving.ask.wait().catch(() => {})
    await moving.move(node('node-2'))
    await moving.ask.fail().catch(() => {})
    await moving.stop()
  },
  /** A group with timers, watches, tells, late replies and events in its state is backed up. */
  async store(): Promise<void> {
    const durable = await group()
    const reading = await system.spawn(replicated(ledger, { name: 'ledger' }))
    await durable.ask.involve(reading, await system.spawn(account))
    durable.ask.wait().catch(() => {})
    await durable.ask.emit(10)
    await until(async () => (await reading.ask.total()) > 10)
    // A group keeps a tell only until it has arrived, so tells must be under way during the backup.
    const saving = { isDone: false }
    const saved = backup(system, join(folder, 'backup')).finally(() => (saving.isDone = true))
    while (!saving.isDone) await durable.ask.pay(reading)
    await saved
  },
  /** Goes on after a node was killed, until the others have declared it down. */
  async survive(): Promise<void> {
    await (await group()).ask.add(1)
    await until(() => system.nodes().filter(({ state }) => state === 'up').length === 2)
  },
  async whole(): Promise<void> {
    const durable = await group()
    await until(async () => (await replicas(durable).inspect()).replicas.length === 3)
  },
  /** A new replica starts from a snapshot. */
  async replace(): Promise<void> {
    await replicas(await group()).replace('node-2', 'node-2')
  },
  async leave(): Promise<void> {
    await system.leave()
  },
}

process.once('disconnect', () => process.exit())
process.on('message', (step: Step) => void steps[step]().then(() => process.send!(step)))
process.send!('joined')
