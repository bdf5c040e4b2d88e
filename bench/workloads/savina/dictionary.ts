// 20 workers make 10,000 calls each of one dictionary with 524,287 entries, and wait for each answer. A tenth are writes.
// Asks from many callers to one actor. Filling the dictionary is not counted.
//
// Checked: every answer belongs to its key.
import { behavior, type Ref, type System } from '@troupe/actors'
import { below, check, nextSeed, PATIENT, size } from './program.ts'

const WORKERS = 20
const CALLS = size(10_000, 10)
const KEYS = size(524_287, 127)

const dictionary = behavior(import.meta, {
  name: 'dictionary',
  state() {
    const all = new Map<number, number>()
    for (let key = 0; key < KEYS; key++) all.set(key, key)
    return all
  },
  handlers: {
    read: (ctx, key: number) => ctx.state.get(key)!,
    write(ctx, key: number, value: number) {
      ctx.state.set(key, value)
      return value
    },
  },
})
const worker = behavior(import.meta, {
  name: 'worker',
  state: (of: Ref<typeof dictionary>) => ({ of }),
  handlers: {
    async run({ state: { of } }, seed: number) {
      let right = 0
      for (let i = 0; i < CALLS; i++) {
        const writes = below((seed = nextSeed(seed)), 100) < 10
        const key = below((seed = nextSeed(seed)), KEYS)
        const value = await (writes ? of.ask.write(key, key + KEYS) : of.ask.read(key))
        if (value % KEYS === key) right++
      }
      return right
    },
  },
})
const master = behavior(import.meta, {
  name: 'master',
  state: () => ({ entries: undefined as Ref<typeof dictionary> | undefined }),
  handlers: {
    fill: ctx => (ctx.state.entries = ctx.spawn(dictionary)).ask.read(0),
    run: ctx =>
      Promise.all(
        Array.from({ length: WORKERS }, (_, id) => ctx.spawn(worker, ctx.state.entries!).with(PATIENT).ask.run(id)),
      ),
  },
})

export async function run(system: System, restartClock: () => void): Promise<void> {
  const boss = await system.spawn(master)
  await boss.ask.fill()
  restartClock()
  for (const right of await boss.with(PATIENT).ask.run()) check('answers', right, CALLS)
  await boss.stop()
}
