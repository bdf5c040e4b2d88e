// What an error and a timeout cost an actor that sets no policy: only their own call.
import { behavior, type Context, pool, type Ref, thread, wrapper } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { expect, test } from 'vitest'

interface Notes {
  notes: string[]
  ticks: number
}
type Ctx = Context<Notes, 'add' | 'tick' | 'slow'>

let sim: Simulation
let hooks: string[]
let decisions: string[]
const parts = {
  state: (): Notes => ({ notes: [], ticks: 0 }),
  started(ctx: Ctx, why: string): void {
    hooks.push(`started: ${why}`)
    ctx.every(1_000, 'tick')
  },
  stopping: (_ctx: Ctx, why: string): void => void hooks.push(`stopping: ${why}`),
  handlers: {
    add: (ctx: Ctx, note: string): number => ctx.state.notes.push(note),
    tick: (ctx: Ctx): void => void ctx.state.ticks++,
    read: (ctx: Ctx): Notes => ({ notes: ctx.state.notes, ticks: ctx.state.ticks }),
    fail: (): unknown => JSON.parse('{'),
    addLater: (ctx: Ctx, note: string): void =>
      ctx.pipe(
        sim.sleep(500).then(() => note),
        'add',
      ),
    async slow(ctx: Ctx): Promise<void> {
      const { notes } = ctx.state
      await sim.sleep(200)
      notes.push('late')
    },
  },
  options: { slow: { deadline: 100 } },
}
export const notebook = behavior(import.meta, { ...parts, name: 'notebook' })
export const saved = behavior(import.meta, { ...parts, name: 'saved', checkpoint: 'turn' })
const withCallback = (notes: Notes): Notes => Object.assign(notes, { callback() {} })
export const bound = behavior(import.meta, { ...parts, name: 'bound', state: () => withCallback(parts.state()) })
export const packed = behavior(import.meta, {
  ...parts,
  name: 'packed',
  state: () => withCallback(parts.state()),
  snapshot: ({ notes, ticks }: Notes): Notes => ({ notes, ticks }),
  restore: withCallback,
})
const passing = wrapper(import.meta, { name: 'passing', state: () => ({}), around: (_ctx, call, next) => next(call) })

type Notebook = Pick<Ref<typeof notebook>, 'ask' | 'tell'>
const HOSTS: Record<string, () => Promise<Notebook>> = {
  'a plain actor': () => sim.spawn(notebook),
  'an actor with a checkpoint': () => sim.spawn(saved),
  'an actor with a snapshot': () => sim.spawn(packed),
  'a wrapped actor': () => sim.spawn(passing(packed)),
  "a pool's member": () => sim.spawn(pool(notebook, { size: 1 })),
  'a key': async () => (await sim.spawn(sharded(notebook, { shards: 1 }))).at('k'),
  'a singleton': () => sim.spawn(singleton(notebook)),
}
function staged(body: () => Promise<void>): Promise<void> {
  ;[hooks, decisions] = [[], []]
  return simulate(1, system => {
    sim = system.on('fault', ({ decision }) => decisions.push(decision))
    return body()
  })
}

test.each(Object.keys(HOSTS))(
  'with default supervision, %s keeps its state, its pipes and a single timer through errors and timeouts',
  host =>
    staged(async () => {
      const ref = await HOSTS[host]!()
      const model: string[] = []
      for (let round = 0; round < 10; round++) {
        ref.tell.add(`${round}`)
        ref.tell.addLater(`${round} piped`)
        model.push(`${round}`, `${round} piped`)
        await expect(ref.ask.fail()).rejects.toMatchObject({ code: 'fault' })
        await expect(ref.ask.slow()).rejects.toMatchObject({ code: 'turn-expired' })
        await sim.sleep(600)
      }
      const { notes, ticks } = await ref.ask.read()
      expect([notes, new Set(decisions)]).toEqual([model, new Set(['resume'])])
      await sim.sleep(10_000)
      expect([10, 11]).toContain((await ref.ask.read()).ticks - ticks)
    }),
)

test('a timeout restarts an actor whose state cannot be copied, runs `stopping` once, and never ends it', () =>
  staged(async () => {
    const ref = await sim.spawn(bound)
    for (let round = 0; round < 10; round++) {
      hooks.length = 0
      await ref.ask.slow().catch(() => {})
      expect([await ref.ask.add('first'), hooks]).toEqual([1, ['stopping: moved', 'started: restarted']])
    }
    expect(new Set(decisions)).toEqual(new Set(['restart']))
  }))

test('a move or a stop that waits for a slow handler completes with the state intact once the handler times out', () =>
  staged(async () => {
    const ref = await sim.spawn(notebook, undefined, { on: thread(0) })
    ref.tell.add('first')
    ref.tell.slow()
    await sim.sleep(10).then(() => ref.move(thread(1)))
    ref.tell.slow()
    const [count] = await Promise.all([ref.ask.add('second'), ref.stop({ drain: true })])
    expect([count, hooks.at(-1)]).toEqual([2, 'stopping: stopped'])
  }))

test("after a turn times out, the actor's checkpoint has the state as that turn left it", () =>
  staged(async () => {
    const ref = await sim.spawn(saved, undefined, { on: thread(1) })
    await ref.ask.add('first')
    await ref.ask.slow().catch(() => sim.sleep(500))
    sim.on('threadLost', () => {}).loseThread(1)
    await sim.sleep(1_000)
    expect((await ref.ask.read()).notes).toEqual(['first'])
  }))

export const child = behavior(import.meta, { ...parts, name: 'child', supervision: { onFault: 'escalate' } })
export const parent = behavior(import.meta, {
  name: 'parent',
  state: () => ({ child: undefined as Ref<typeof child> | undefined }),
  started: ctx => void (ctx.state.child ??= ctx.spawn(child)),
  handlers: { breakChild: ctx => ctx.state.child!.tell.fail(), add: ctx => ctx.state.child!.ask.add('note') },
})

test('a parent respawns a child that escalates its fault, however often that happens', () =>
  staged(async () => {
    const ref = await sim.spawn(parent)
    for (let round = 0; round < 10; round++) {
      await ref.ask.breakChild()
      await sim.sleep(300)
      expect(await ref.ask.add()).toBe(1)
    }
  }))
