// Opens the host of a key's actor for a shard, as in `sharded(replicated(counter))`, and passes the key to it. Handlers
// see the key as `ctx.key`.
//
// A shard that moves here from release 8 may have hosts that were opened without their key (`isNamed: false`). The
// shard opens these again with the key.
import type { AnyBehavior, AnyRef, Context } from '@troupe/actors'
import { closing, openHosted, perThread, sites } from '@troupe/actors/hosting'
import type { KeyedActor } from './keyed-actor.ts'
import type { GroupSettings } from './group.ts'
import { OpeningQueue } from './opening-queue.ts'

/**
 * The part of a shard's state for passing each replicated actor its sharding key (`ctx.key`). Actors that a node of
 * release 8 started may lack it.
 */
export interface HostNaming {
  /**
   * True while the shard passes a running replicated actor the sharding key that it lacks. The shard cannot move
   * meanwhile.
   */
  isNaming: boolean
}
interface State extends HostNaming {
  readonly live: ReadonlyMap<string, KeyedActor>
}
type Ctx = Context<State, 'sweep'>

/**
 * The delay before a shard retries passing a running replicated actor its sharding key, which it may lack if a node of
 * release 8 started it.
 */
const RETRY_DELAY_MS = 1_000
const LOG_REPEAT_MS = 600_000
const MAX_LOGGED_FAILURES = 1_000
const loggedFailuresOf = perThread(() => new Map<string, number>())
const openingQueueOf = perThread(() => new OpeningQueue())

/**
 * Starts or finds a key's actor through the wrapper that runs it, such as `replicated`. The calling turn stays open
 * until the promise settles.
 */
export function openHost(ctx: Ctx, inner: AnyBehavior, { group, init }: GroupSettings, key: string): Promise<AnyRef> {
  const options = { name: `${group}/${key}`, key }
  return openingQueueOf(ctx).run(() => openHosted(ctx, inner, init, options)!)
}

/**
 * Returns a function that logs a failure to start a key's actor. Each message to the key retries, so repeats are
 * suppressed.
 */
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

/**
 * Makes a shard run `sweep` now and whenever the set of nodes changes. That passes replicated actors their sharding
 * key, if a node of release 8 started them without it.
 */
export function watchNodes(ctx: Ctx): void {
  sites(ctx, 'sweep')
  ctx.self.tell.sweep()
}

/**
 * Passes its sharding key (`ctx.key`) to the next replicated actor that a node of release 8 started without it. Handles
 * one actor at a time, as there may be thousands.
 */
export async function passKeyToNextHost(ctx: Ctx, inner: AnyBehavior, settings: GroupSettings): Promise<void> {
  const { state } = ctx
  if (state.isNaming) return
  const next = findHostWithoutKey(state)
  if (next === undefined) return
  const [key, actor] = next
  state.isNaming = true
  try {
    await openHost(ctx, inner, settings, key)
    actor.isNamed = true
    ctx.self.tell.sweep()
  } catch {
    ctx.after(RETRY_DELAY_MS, 'sweep') // meanwhile the replicated actor keeps running without `ctx.key`
  } finally {
    state.isNaming = false
  }
}
function findHostWithoutKey({ live }: State): [string, KeyedActor] | undefined {
  for (const entry of live) if (!entry[1].isNamed && !entry[1].ending) return entry
  return undefined
}
