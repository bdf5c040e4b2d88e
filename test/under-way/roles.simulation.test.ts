// What a drain, a leave, an upgrade and a close do to each role of an actor, and when. Each has a deadline of 20 s.
import { behavior, type Context, type GoContext, goroutine, thread } from '@troupe/actors'
import { pinToNode } from '@troupe/actors/hosting'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const OPTIONS = { deadline: 20_000 }
const ON_WORKER = { on: thread(1) }
// Simulated threads share these variables.
let note: (event: string) => void
let onStarted: ((ctx: Context<object>) => unknown) | undefined

const endless = goroutine(import.meta, 'endless', async (ctx: GoContext) => {
  ctx.signal.addEventListener('abort', () => note('signal'))
  await ctx.sleep(3_600_000).catch(() => note('stopped'))
})
const parts = {
  state: () => ({}),
  started: (ctx: Context<object>) => void onStarted?.(ctx),
  handlers: { wake() {}, go: (ctx: Context<object>) => void ctx.go(endless()) },
}
const owner = behavior(import.meta, { name: 'owner', ...parts })
const noted = behavior(import.meta, { name: 'noted', ...parts, stopping: (_ctx, why) => note(why) })

const spawning = (of: typeof owner, started?: typeof onStarted) => (sim: Simulation) => {
  onStarted = started
  return sim.spawn(of, undefined, ON_WORKER)
}
const ROLES: Record<string, (sim: Simulation) => unknown> = {
  actor: spawning(noted),
  'actor with work': spawning(noted, ctx => ctx.pipe(new Promise<void>(() => {}), 'wake')),
  key: async sim => (await sim.spawn(sharded(noted, { shards: 1 }))).at('k').ask.wake(),
  service: spawning(noted, ctx => pinToNode(ctx)),
  'supervised goroutine': spawning(owner, ctx => ctx.go(endless(), { localName: 'work', kind: 'service' })),
  'unnamed goroutine': async sim => (await spawning(owner)(sim)).ask.go(),
  'goroutine of the program': sim => void sim.go(endless(), ON_WORKER),
}
const OPERATIONS: Record<string, (sim: Simulation) => Promise<unknown>> = {
  drain: sim => sim.drain(OPTIONS),
  leave: sim => sim.leave(OPTIONS),
  'last leave': sim => sim.leave(OPTIONS),
  upgrade: sim => sim.upgrade(new URL('./unrelated.ts', import.meta.url), OPTIONS),
  close: sim => sim.close(OPTIONS),
}

function observe(role: string, operation: string): Promise<string> {
  ;[note, onStarted] = [() => {}, undefined]
  return simulateNodes(
    1,
    async cluster => {
      const [sim, events] = [cluster.system('a'), [] as string[]]
      await ROLES[role]!(sim)
      if (operation !== 'last leave') (await cluster.join('b')).on('fault', () => {})
      await sim.sleep(100)
      const startedAt = sim.now()
      note = event => void events.push(`${event} ${Math.floor((sim.now() - startedAt) / 1_000)}`)
      sim.on('log', ({ level }) => note(level))
      await OPERATIONS[operation]!(sim)
      await sim.sleep(50) // a request to end may still be on its way
      note('done')
      return events.join(', ')
    },
    { nodes: 1, threads: 1 },
  )
}

test('drain, leave, upgrade and close treat each role as roles.txt says, in whole seconds', async () => {
  let table = ''
  for (const role of Object.keys(ROLES)) {
    table += `${role}\n`
    for (const name of Object.keys(OPERATIONS)) table += `  ${name.padEnd(12)}${await observe(role, name)}\n`
  }
  await expect(table).toMatchFileSnapshot('./roles.txt')
})
