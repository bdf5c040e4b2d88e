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

/** Spawns the actor here and tries to move it. Returns why that has failed, and what the actor answers afterwards. */
export async function moveRing(system: System, to: string): Promise<[string | void, string]> {
  const ref = await system.spawn(router)
  return [await ref.move(node(to)).catch((error: Error) => error.message), await ref.ask.owner()]
}
