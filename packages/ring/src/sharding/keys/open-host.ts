// Opens the host of a key's actor for a shard, as in `sharded(replicated(counter))`, and passes the key to it. Handlers
// see the key as `ctx.key`.
import type { AnyBehavior, AnyRef, Context } from '@troupe/actors'
import { type Answered, type HostOptions, openHosted } from '@troupe/actors/hosting'
import { closing, keyGate, type KeyHostOptions, lastingScope, perThread, Semaphore } from '@troupe/actors/internal'
import type { GroupSettings } from '../group.ts'

type Ctx = Context<object>

const LOG_REPEAT_MS = 600_000
const MAX_LOGGED_FAILURES = 1_000
/** How many hosts a thread opens at a time. An opening takes many steps of several actors, which poll while they wait. */
const MAX_OPENING_KEYS = 16
const loggedFailuresOf = perThread(() => new Map<string, number>())
const openingQueueOf = perThread(() => new Semaphore(MAX_OPENING_KEYS))

/** Starts or finds a key's actor through the wrapper that runs it, such as `replicated`. */
export function openHost(
  ctx: Ctx,
  inner: AnyBehavior,
  { group, init, idle }: GroupSettings,
  key: string,
  read?: KeyHostOptions['read'],
): Promise<AnyRef> {
  const endReservation = keyGate(ctx, group).reserve()
  const scope = lastingScope(ctx) // the opening outlasts the turn
  return openingQueueOf(ctx).run(onStalled => {
    const options: HostOptions & KeyHostOptions = { name: `${group}/${key}`, key, idle, onStalled, read }
    endReservation()
    return openHosted(scope, inner, init, options)!
  })
}

/** The outcome of a `readonly` call to a key that does not exist. Without `answer`, its actor must be created. */
export interface NonexistentKeyReadResult {
  readonly answer: Exclude<Answered, { late: number }> | undefined
}
/** Lets a key's host answer a `readonly` call without creating the key. */
export async function readWithoutCreatingKey(
  ...args: Required<Parameters<typeof openHost>>
): Promise<NonexistentKeyReadResult> {
  const { answer } = (await openHost(...args)) as unknown as NonexistentKeyReadResult
  return { answer }
}

/**
 * Returns a function that logs a failure to start a key's actor. Each message to the key retries, so repeats are
 * suppressed.
 */
export function failureLogger(ctx: Ctx, id: string): (error: unknown) => void {
  const { log } = lastingScope(ctx)
  const [isClosing, now, loggedAt] = [closing(ctx), ctx.now(), loggedFailuresOf(ctx)]
  return error => {
    const text = `${id} could not be opened: ${error instanceof Error ? error.message : String(error)}`
    if (isClosing() || now - (loggedAt.get(text) ?? -Infinity) < LOG_REPEAT_MS) return
    if (loggedAt.size >= MAX_LOGGED_FAILURES) loggedAt.clear()
    loggedAt.set(text, now)
    log.error(text, error)
  }
}
