// An actor that keeps a ring in its state, for a mixed cluster.
//
// Invariant: earlier releases load this file too, so it uses only what they have.
import { behavior, node, type System } from '@troupe/actors'
import { ring } from '@troupe/ring'

export const router = behavior(import.meta, {
  name: 'router',
  state: () => ring(['x']),
  handlers: { owner: ctx => ctx.state.owner('key') },
})

/** Spawns the actor here and moves it. Returns what it answers afterwards. */
export async function moveRing(system: System, to: string): Promise<string> {
  const ref = await system.spawn(router)
  await ref.move(node(to))
  return await ref.ask.owner()
}
