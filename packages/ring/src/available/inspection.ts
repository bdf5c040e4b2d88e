// Lets the dashboard and the command line show the state of an available actor, whose fields keep their values private.
import { inspectable } from '@troupe/actors/hosting'
import { isMergeable, type Mergeable, plain } from '../mergeable/mergeable.ts'

inspectable('copied', { state: plainState })

/** The state of a wrapped behavior has one part for the wrapper, and one for what is inside it. */
function plainState(state: unknown): unknown {
  if (isMergeable(state)) return plain(state as unknown as Mergeable<object>)
  if (typeof state !== 'object' || state === null || !('inner' in state)) return state
  return Object.fromEntries(Object.entries(state).map(([layer, part]) => [layer, plainState(part)]))
}
