// A lock holder's ref to a fenced actor. Each call carries the lock's pass, and is aborted when the lock is lost.
//
// Invariants:
// - No call is sent once the lock cannot be trusted, and asks in flight are then aborted.
// - The ref goes wherever its lock can: it moves with its actor's state, and cannot be sent to another actor.
import type { AskOptions, ProtocolOf, Ref } from '@troupe/actors'
import { ownCodec } from '@troupe/actors/internal'
import type { Pass } from './fenced.ts'

/** The methods of an actor that checks fencing tokens, as a lock holder calls them: without the token argument. */
export type Unfenced<B> = {
  readonly [K in keyof ProtocolOf<B>]: ProtocolOf<B>[K] extends (pass: Pass, ...args: infer A) => infer R
    ? (...args: A) => R
    : never
}

/** The parts of a held lock that a guarded ref needs. */
export interface GuardingLock {
  readonly pass: Pass
  readonly signal: AbortSignal
}

type Method = (...args: unknown[]) => unknown
type AnyMethods = Readonly<Record<string, Method>>

export function guardedRef<B>(ref: Ref<B>, lock: GuardingLock, limits: AskOptions = {}): Ref<Unfenced<B>> {
  const ask = methods(name => (...args) => {
    const { signal } = lock
    if (signal.aborted) return Promise.reject(signal.reason as Error)
    const either = limits.signal === undefined ? signal : AbortSignal.any([signal, limits.signal])
    return (ref.with({ ...limits, signal: either }).ask as AnyMethods)[name]!(lock.pass, ...args)
  })
  const tell = methods(name => (...args) => {
    lock.signal.throwIfAborted()
    ;(ref.tell as AnyMethods)[name]!(lock.pass, ...args)
  })
  const guarded = {
    id: ref.id,
    ask,
    tell,
    with(more: AskOptions) {
      ref.with(more) // checks the options now, and not with each ask
      return guardedRef(ref, lock, { ...limits, ...more })
    },
    ready: () => ref.ready(),
    move: (...args: Parameters<Ref<B>['move']>) => ref.move(...args),
    stop: (...args: Parameters<Ref<B>['stop']>) => ref.stop(...args),
  }
  return sendable(guarded, () => [ref as never, lock, limits]) as unknown as Ref<Unfenced<B>>
}
/** Rebuilds a guarded ref without validating its options, as release 0.8.0 sent and stored some that `with` refuses. */
function rebuildLockGuardedRef<B>(
  ref: Ref<B>,
  lock: GuardingLock,
  { deadline, caller, idempotencyKey }: AskOptions = {},
): Ref<Unfenced<B>> {
  return guardedRef(ref, lock, {
    ...(deadline && { deadline: Number(deadline) }),
    ...(caller && { caller }),
    ...(idempotencyKey && { idempotencyKey }),
  })
}

const sendable = ownCodec('troupe guarded ref', rebuildLockGuardedRef)

/** Returns a proxy that creates each method on first use. */
function methods(make: (name: string) => Method): object {
  const cache = new Map<string, Method>()
  return new Proxy(Object.create(null) as object, {
    get(_, name) {
      if (typeof name === 'symbol' || name === 'then') return undefined
      let method = cache.get(name)
      if (method === undefined) cache.set(name, (method = make(name)))
      return method
    },
  })
}
