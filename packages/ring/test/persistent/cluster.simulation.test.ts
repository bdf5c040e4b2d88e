// Transfers between persistent accounts on three nodes, under faults from a seed. SEEDS=2000 looks longer.
import { behavior, type Keyed, type Ref } from '@troupe/actors'
import { persistent, remind, type Reminder } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 200) / 10)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
const KEYS = ['a', 'b', 'c', 'd']
const TRANSFERS = 40
const TICK_MS = 1_000
/** The last one exceeds the retention of receipts. */
const SKEWS_MS = [0, 600_000, -600_000, 8 * 86_400_000]

type Receiver = Ref<{ receive(from: string, number: number): void }>
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({
    sent: {} as Record<string, number>,
    received: {} as Record<string, number[]>,
    ticks: [] as number[],
  }),
  started: ctx => remind(ctx, 'tick', { every: TICK_MS }),
  handlers: {
    send(ctx, key: string, to: Receiver) {
      const number = (ctx.state.sent[key] = (ctx.state.sent[key] ?? 0) + 1)
      to.tell.receive(ctx.key!, number)
      return number
    },
    receive: (ctx, from: string, number: number) => void (ctx.state.received[from] ??= []).push(number),
    tick: (ctx, { times }: Reminder) => void ctx.state.ticks.push(...times),
    state: ctx => ctx.state,
  },
  options: { state: { readonly: true } },
})
type Accounts = Keyed<typeof account>

/** The clock of node c is `skewMs` ahead from each of its starts on, and is set again later. */
async function transfers(cluster: SimulatedNodes, skewMs: number): Promise<void> {
  const groups = new Map<string, Accounts>()
  const open = async (name: string): Promise<void> => {
    const system = cluster.system(name)
    if (name === 'c') system.jumpClock(skewMs)
    for (const event of ['log', 'deadLetter', 'storeChanged'] as const) system.on(event, () => {})
    groups.set(name, await system.spawn(sharded(persistent(account), { shards: 4, idle: 700 })))
  }
  for (const name of cluster.names) await open(name)
  const home = cluster.system('a')
  const pick = <T>(list: readonly T[]): T => list[Math.floor(home.random() * list.length)]!
  const untilAnswered = async <T>(ask: (accounts: Accounts) => Promise<T>): Promise<T> => {
    for (let tries = 1; ; tries++) {
      try {
        return await ask(groups.get('a')!)
      } catch (error) {
        if (tries === 20 || (error as { code?: string }).code === 'fault') throw error
        await home.sleep(200)
      }
    }
  }
  const replace = async (name: string, end: () => unknown): Promise<void> => {
    await end()
    await home.sleep(3_000)
    await cluster.join(name)
    await open(name)
  }
  const faults: ((name: string) => unknown)[] = [
    name => replace(name, () => cluster.kill(name)),
    name => replace(name, () => cluster.leave(name)),
    // Its batches reach the store after its keys have new owners.
    name =>
      replace(
        name,
        () => (cluster.system(name).store.deliverLate(4_000), home.sleep(300).then(() => cluster.expel(name))),
      ),
    name => cluster.system(name).loseThread(1),
    name => cluster.system(name).store.loseAnswers(3),
    async () => {
      cluster.store.isDown = true
      await home.sleep(2_000)
      cluster.store.isDown = false
    },
  ]
  const disturb = async (): Promise<void> => {
    for (let n = 0; n < 3; n++) await home.sleep(500 + home.random() * 1_500).then(() => pick(faults)(pick(['b', 'c'])))
  }
  const numbers = new Map<string, number[]>()
  const transfer = async (id: number): Promise<void> => {
    const [from, to] = [pick(KEYS), pick(KEYS)]
    await home.sleep(home.random() * 10_000)
    const number = await untilAnswered(all =>
      all
        .at(from)
        .with({ idempotencyKey: `${id}` })
        .ask.send(to, all.at(to)),
    )
    numbers.set(from + to, [...(numbers.get(from + to) ?? []), number])
  }
  await Promise.all([disturb(), ...Array.from({ length: TRANSFERS }, (_, id) => transfer(id))])
  cluster.system('c').jumpClock(-2 * skewMs)
  await home.sleep(12_000)

  for (const to of KEYS) {
    const { received, ticks } = await untilAnswered(all => all.at(to).ask.state())
    for (const from of KEYS) {
      const answered = (numbers.get(from + to) ?? []).toSorted((a, b) => a - b)
      expect(answered).toEqual(answered.map((_, n) => n + 1))
      expect(received[from] ?? []).toEqual(answered)
    }
    expect(ticks.length).toBeGreaterThan(5)
    expect(Date.UTC(2001, 0) + home.now() - ticks.at(-1)!).toSatisfy(
      (ageMs: number) => ageMs >= 0 && ageMs < 10 * TICK_MS,
    )
    expect(ticks).toEqual(ticks.map((_, n) => ticks[0]! + n * TICK_MS))
  }
}

test('a thread that replaces a lost one knows which threads of other nodes were lost before', () =>
  simulateNodes(1, async cluster => {
    const [a, b, c] = cluster.names.map(name => cluster.system(name).on('threadLost', () => {}))
    const [all] = await Promise.all(
      [a!, b!, c!].map(system => system.spawn(sharded(persistent(account), { shards: 4 }))),
    )
    await a!.sleep(2_000)
    for (const system of [c!, b!]) {
      for (const from of KEYS) await Promise.all(KEYS.map(to => all!.at(from).ask.send(to, all!.at(to))))
      system.loseThread(1)
      await a!.sleep(2_000)
    }
    for (const key of KEYS) expect((await all!.at(key).ask.state()).sent).toEqual({ a: 2, b: 2, c: 2, d: 2 })
  }))

test.each(Array.from({ length: SEEDS }, (_, n) => FIRST_SEED + n))(
  'no transfer and no tick is lost, doubled or out of order: seed %i',
  async seed => {
    const skewMs = SKEWS_MS[seed % SKEWS_MS.length]!
    await expect(simulateNodes(seed, cluster => transfers(cluster, skewMs))).resolves.toBeUndefined()
  },
)
