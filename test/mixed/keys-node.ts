// A node with replicated keys that sleep, for any release since 0.6.0. It answers each message `[order, ...args]`.
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'

export const page = behavior(import.meta, {
  name: 'page',
  state: () => ({ views: 0 }),
  handlers: { view: ctx => ++ctx.state.views },
})

const CALLERS = 16
const LOAD_PAUSE_MS = 50

const system = await createSystem(JSON.parse(process.argv[2]!))
const pages = await system.spawn(sharded(replicated(page), { name: 'pages', idle: 1_000 }))
const view = (key: number): Promise<number> => pages.at(`k${key}`).with({ deadline: 60_000 }).ask.view()
const load = { isOn: false, keys: [] as number[], slowestMs: 0, ended: Promise.resolve() }

/** Every tenth write wakes another key. A write that fails ends the process. */
async function writeUntilStopped(keys: number): Promise<void> {
  for (let count = 0; load.isOn; count++) {
    const [key, start] = [count % 10 === 0 ? (count * 37) % keys : count % 10, performance.now()]
    await view(key)
    load.keys.push(key)
    load.slowestMs = Math.max(load.slowestMs, performance.now() - start)
    await sleep(LOAD_PAUSE_MS)
  }
}

const orders = {
  async viewAll(keys: number): Promise<number[]> {
    const views = Array.from({ length: keys }, () => 0)
    const queue = views.keys()
    const call = async (): Promise<void> => {
      for (const key of queue) views[key] = await view(key)
    }
    await Promise.all(Array.from({ length: CALLERS }, call))
    return views
  },
  startLoad(keys: number): void {
    Object.assign(load, { isOn: true, keys: [], slowestMs: 0 })
    load.ended = writeUntilStopped(keys)
  },
  async stopLoad(): Promise<{ keys: number[]; slowestMs: number }> {
    load.isOn = false
    await load.ended
    return load
  },
  health: () => system.health(),
  canStop: (node: string) => system.canStop(node, { wait: 300_000 }),
  decommission: (node: string) => system.decommission(node),
  leave: () => system.leave(),
}
export type Orders = typeof orders

process.on('disconnect', () => process.exit())
process.on('message', ([order, argument]: [keyof Orders, never]) => {
  void Promise.resolve(orders[order](argument)).then(result => process.send!(result ?? null))
})
process.send!('ready')
