// How a shard opens the host of a key's actor, as in `sharded(replicated(counter))`, and tells it the key, which its
// handlers see as `ctx.key`.
//
// Invariant: a host is told the key only while all nodes have a release whose replicas can know it: others would make
// another state of the same calls. So where nodes are updated one after the other, groups are opened without, and are
// opened again, with their key, once the last old node has gone.
import type { AnyBehavior, AnyRef, Context } from '@troupe/actors'
import { closing, openHosted, perThread, replicasKnowKeys, sites } from '@troupe/actors/hosting'
import type { KeyedActor } from './keyed-actor.ts'
import type { GroupSettings } from './group.ts'
import { OpeningQueue } from './opening-queue.ts'

/** What a shard knows of that. */
export interface HostNaming {
  /** A host is being told its key, in a turn that waits: so the shard does not move meanwhile. */
  isNaming: boolean
}
interface State extends HostNaming {
  readonly live: ReadonlyMap<string, KeyedActor>
}
type Ctx = Context<State, 'sweep'>

/** ms until it is tried again where it has failed, as a node was lost meanwhile. */
const AGAIN = 1_000
const LOG_REPEAT_MS = 600_000
const MAX_LOGGED_FAILURES = 1_000
const loggedFailuresOf = perThread(() => new Map<string, number>())
const openingQueueOf = perThread(() => new OpeningQueue())

/** Has the host open a key's actor, or find it: in a turn that stays open until then. */
export function openHost(
  ctx: Ctx,
  inner: AnyBehavior,
  { group, init }: GroupSettings,
  key: string,
  isNamed: boolean,
): Promise<AnyRef> {
  const options = { name: `${group}/${key}`, ...(isNamed && { key }) }
  return openingQueueOf(ctx).run(() => openHosted(ctx, inner, init, options)!)
}

/** Returns what logs that a key could not be opened. Each message to the key tries again, so repeats are left out. */
export function failureLogger(ctx: Ctx, id: string): (error: unknown) => void {
  const { log } = ctx
  const [isClosing, now, loggedAt] = [closing(ctx), ctx.now(), loggedFailuresOf(ctx)]
  return error => {
    const text = `${id} could not be opened: ${error instanceof Error ? error.message : String(error)}`
    if (isClosing() || now - (loggedAt.get(text) ?? -Infinity) < LOG_REPEAT_MS) return
    if (loggedAt.size >= MAX_LOGGED_FAILURES) loggedAt.clear()
    loggedAt.set(text, now)
    log.error(text, error)
  }
}

/** By a shard that has started: `sweep` is called now, and whenever other nodes are there. */
export function watchNodes(ctx: Ctx): void {
  sites(ctx, 'sweep')
  ctx.self.tell.sweep()
}

/** One after the other, as there may be thousands. */
export async function nameNext(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings): Promise<void> {
  const { state } = ctx
  if (state.isNaming || !replicasKnowKeys(ctx)) return
  const next = unnamed(state)
  if (next === undefined) return
  const [key, actor] = next
  state.isNaming = true
  try {
    await openHost(ctx, inner, settings, key, true)
    actor.isNamed = true
    ctx.self.tell.sweep()
  } catch {
    ctx.after(AGAIN, 'sweep') // it goes on without, as before
  } finally {
    state.isNaming = false
  }
}
function unnamed({ live }: State): [string, KeyedActor] | undefined {
  for (const one of live) if (!one[1].isNamed && !one[1].ending) return one
  return undefined
}
