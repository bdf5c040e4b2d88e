// Handlers that have different callers, and wait for each other's replies.
import { AskCycle, behavior, type Context, node, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

interface Peer {
  ping(): string
  cancellable(): string
  relay(to: Ref<Peer>): Promise<string>
}
type Ctx = Context<object, 'piped'>
type Step = (ctx: Ctx, peers: Ref<Peer>[]) => unknown

let sim: Pick<Simulation, 'sleep' | 'now'>
const steps: Step[] = []
async function run(ctx: Ctx, step: number, peers: Ref<Peer>[]): Promise<unknown> {
  await sim.sleep(50) // all handlers begin before any of them asks
  return await steps[step]!(ctx, peers)
}
export const peer = behavior(import.meta, {
  name: 'peer',
  state: () => ({}),
  handlers: {
    run,
    read: run,
    ping: () => 'pong',
    cancellable: () => 'pong',
    relay: (_ctx, to: Ref<Peer>) => to.ask.ping(),
    piped(_ctx, _reply: string) {},
  },
  options: { read: { readonly: true }, cancellable: { cancellable: true } },
})
type Member = Ref<typeof peer>

const codeOf = (error: { code: string; cause?: { code?: string } }): string => error.cause?.code ?? error.code
const outcome = (reply: Promise<string>): Promise<string> => reply.catch(codeOf)
const askNext: Step = (_, [next]) => outcome(next!.ask.ping())
/** Starts a step in each member, with the members that follow it in the ring. */
function inRing(ring: Member[], stepOf: (at: number) => Step, method: 'run' | 'read' = 'run'): Promise<unknown[]> {
  const others = (at: number): Member[] => [...ring.slice(at + 1), ...ring.slice(0, at)]
  const start = (ref: Member, at: number) =>
    ref.with({ deadline: 60_000 }).ask[method](steps.push(stepOf(at)) - 1, others(at))
  return Promise.all(ring.map(start))
}
async function eachPlacement(size: number, body: (ring: Member[]) => Promise<void>): Promise<void> {
  for (const threads of [1, 3]) {
    const run = async (system: Simulation): Promise<void> => {
      sim = system.on('fault', () => {})
      const spawn = (_: unknown, at: number) => system.spawn(peer, undefined, { on: thread(at % threads) })
      await body(await Promise.all(Array.from({ length: size }, spawn)))
    }
    await simulate(size + threads, run, { threads: 2, latency: 1 })
  }
}
async function expectOneFailure(run: () => Promise<unknown[]>, withinMs = 1_000): Promise<void> {
  const began = sim.now()
  const replies = await run()
  expect(replies.filter(reply => reply !== 'pong')).toEqual(['ask-cycle'])
  expect(sim.now() - began).toBeLessThan(withinMs)
}

test.each([2, 3, 20])('exactly one ask in a deadlock of %i handlers fails, within a second', size =>
  eachPlacement(size, ring => expectOneFailure(() => inRing(ring, () => askNext))),
)

test.each<[string, Step, 'run' | 'read']>([
  ['readonly handlers', askNext, 'read'],
  ['asks of cancellable handlers', (_, [next]) => outcome(next!.ask.cancellable()), 'run'],
  ['asks without a deadline', (_, [next]) => outcome(next!.with({ deadline: Infinity }).ask.ping()), 'run'],
])('an ask cycle of %s is detected', (_, step, method) =>
  eachPlacement(2, ring => expectOneFailure(() => inRing(ring, () => step, method))),
)

test('an ask cycle through an actor that was idle is detected', () =>
  eachPlacement(3, async ([one, other, relay]) => {
    const start = (ref: Member, step: Step, peers: Member[]) => ref.ask.run(steps.push(step) - 1, peers)
    const viaRelay: Step = (_, [via, to]) => outcome(via!.ask.relay(to!))
    await expectOneFailure(() => Promise.all([start(one!, viaRelay, [relay!, other!]), start(other!, askNext, [one!])]))
  }))

test('an ask cycle is detected a second after its last ask, however old the others are', () =>
  eachPlacement(3, async ring => {
    const late: Step = (ctx, peers) => sim.sleep(3_000).then(() => askNext(ctx, peers))
    await expectOneFailure(() => inRing(ring, at => (at === 1 ? late : askNext)), 4_000)
  }))

test('in an ask cycle, the ask with the shortest deadline fails, and its error names the handlers', () =>
  eachPlacement(3, async ring => {
    for (const hasty of ring.keys()) {
      const step: Step = (_, [next]) => next!.with({ deadline: 2_000 }).ask.ping().catch(String)
      const replies = await inRing(ring, at => (at === hasty ? step : askNext))
      const error: unknown = expect.stringMatching(new RegExp(`^${AskCycle.name}: .*(peer.*run → ){3}peer`))
      expect(replies).toEqual(ring.map((_, at) => (at === hasty ? error : 'pong')))
    }
  }))

test('when five handlers all ask each other, the deadlocks are broken before any ask expires', () =>
  eachPlacement(5, async ring => {
    const askAll: Step = (_, peers) => Promise.all(peers.map(one => outcome(one.ask.ping())))
    expect(new Set((await inRing(ring, () => askAll)).flat())).toEqual(new Set(['pong', 'ask-cycle']))
  }))

test.each<[string, Step]>([
  ['only takes long', () => sim.sleep(3_000)],
  ['pipes its ask', (ctx, [next]) => (ctx.pipe(next!.ask.ping(), 'piped'), sim.sleep(3_000))],
  ['races its ask against half a second', (_, [next]) => Promise.race([next!.ask.ping(), sim.sleep(500)])],
  [
    'has aborted its ask',
    async (_, [next]) => {
      const abort = new AbortController()
      void outcome(next!.with({ signal: abort.signal }).ask.ping())
      await sim.sleep(100)
      abort.abort()
      await sim.sleep(3_000)
    },
  ],
])('no ask cycle is reported while an ask waits for a handler that %s', (_, step) =>
  eachPlacement(2, async ring => {
    const hasty: Step = (_, [next]) => outcome(next!.with({ deadline: 4_000 }).ask.ping())
    expect((await inRing(ring, at => (at === 0 ? hasty : step)))[0]).toBe('pong')
  }),
)

test('an ask cycle is detected among actors that have moved to three nodes', () =>
  simulateNodes(1, async cluster => {
    const a = (sim = cluster.system('a'))
    const ring = await Promise.all(cluster.names.map(() => a.spawn(peer)))
    await Promise.all(ring.map((ref, at) => ref.move(node(cluster.names[at]!))))
    await expectOneFailure(() => inRing(ring, () => askNext), 1_500)
  }))
