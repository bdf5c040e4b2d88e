// 100 actors in a ring pass one token on, 100,000 times.
// The cost of a switch from one actor to the next.
//
// Checked: every actor has passed the token equally often.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const ACTORS = 100
const HOPS = size(100_000, 1_000)

interface Link {
  token(left: number): void
}
const link = behavior(import.meta, {
  name: 'link',
  state: () => ({ next: undefined as Ref<Link> | undefined, passed: 0, done: undefined as Later<void> | undefined }),
  handlers: {
    before(ctx, next: Ref<Link>) {
      ctx.state.next = next
    },
    // HOPS is a multiple of ACTORS, so the token ends where it began
    start(ctx) {
      ctx.self.tell.token(HOPS)
      return (ctx.state.done = ctx.later<void>())
    },
    token(ctx, left: number) {
      if (left === 0) return ctx.state.done!.resolve()
      ctx.state.passed++
      ctx.state.next!.tell.token(left - 1)
    },
    passed: ctx => ctx.state.passed,
  },
})

export async function run(system: System): Promise<void> {
  const ring = await Promise.all(Array.from({ length: ACTORS }, () => system.spawn(link)))
  await Promise.all(ring.map((one, i) => one.ask.before(ring[(i + 1) % ACTORS]!)))
  await ring[0]!.with(PATIENT).ask.start()
  for (const passed of await Promise.all(ring.map(one => one.ask.passed()))) check('hops', passed, HOPS / ACTORS)
  await Promise.all(ring.map(one => one.stop()))
}
