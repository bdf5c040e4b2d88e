// Fencing: a protected resource refuses a token that is older than the newest it has seen. This check, and not the
// lock, ensures that a holder that was paused beyond its lease changes nothing (docs/cluster/lock.md).
//
// Invariants:
// - `seen`, the oldest token that is still admitted, only grows, even across a restart after a fault.
// - The pass of a mutex or a writer is only its token.
// - The pass of a shared lock also has the oldest holder's token. So all current holders are admitted, and any token
//   older than all of theirs is refused.
import { type AnyBehavior, type Behavior, type HandlersOf, type InitOf, type StateOf, wrapper } from '@troupe/actors'
import { checkOptions, ownCodec } from '@troupe/actors/internal'
import { NoToken, StaleToken } from './lock-errors.ts'

/**
 * The proof that a lock holder presents to a fenced resource: its fencing token, and for locks with several holders
 * also the `oldest` holder's token.
 */
export type Pass = bigint | { readonly token: bigint; readonly oldest: bigint }

/**
 * Checks a caller's fencing token (`pass`) against `seen`, the oldest token still admitted, and returns the oldest
 * token to admit from now on. Throws StaleToken or NoToken.
 */
function admit(seen: bigint, pass: unknown, what: string): bigint {
  const { token, oldest } = typeof pass === 'bigint' ? { token: pass, oldest: pass } : ((pass ?? {}) as Partial<{ token: bigint; oldest: bigint }>) // prettier-ignore
  if (typeof token !== 'bigint' || typeof oldest !== 'bigint' || oldest > token) throw new NoToken({ what })
  if (token < seen) throw new StaleToken({ what, token, newest: seen })
  return oldest > seen ? oldest : seen
}

/** Checks fencing tokens for a resource that is not an actor, such as a file or a database table. */
export interface Guard {
  /**
   * The newest fencing token that the guard has seen. Older ones are refused. Store it with the resource, and pass it
   * to `guard` after a restart.
   */
  readonly newest: bigint
  /** Checks a lock holder's fencing token (`lock.pass`). Throws StaleToken if a newer holder was there before. */
  check(pass: Pass): void
}

/** Makes a guard. `what` names the resource in error messages, `newest` is the newest token so far. */
export function guard(what = 'what is guarded', newest = 0n): Guard {
  const made: Guard = {
    get newest() {
      return newest
    },
    check(pass) {
      newest = admit(newest, pass, what)
    },
  }
  return sendable(made, () => [what, newest])
}
const sendable = ownCodec('troupe guard', guard)

interface FenceOptions {
  readonly open: readonly string[]
}
const fencing = wrapper(import.meta, {
  name: 'fenced',
  state: ({ open }: FenceOptions, before?: { seen: bigint }) => ({ open, seen: before?.seen ?? 0n }),
  // only the unfenced (`open`) handlers may stay readonly: even a fenced read changes state, as it records the newest
  // token
  readonly: (method, { open }) => open.includes(method),
  around(ctx, call, next) {
    if (ctx.state.open.includes(call.method)) return next(call)
    const [pass, ...args] = call.args
    ctx.state.seen = admit(ctx.state.seen, pass, `${ctx.self.id}.${call.method}`)
    return next({ ...call, args })
  },
})

/** The type of a behavior wrapped by `fenced`: each handler takes a lock's fencing token (a `Pass`) first. */
export type Fenced<B extends AnyBehavior, Open extends string = never> = Behavior<
  InitOf<B>,
  StateOf<B>,
  {
    [K in keyof HandlersOf<B>]: K extends Open
      ? HandlersOf<B>[K]
      : HandlersOf<B>[K] extends (ctx: infer C, ...args: infer A) => infer R
        ? (ctx: C, pass: Pass, ...args: A) => R
        : never
  }
>

/**
 * Wraps a behavior so that only the holder of a lock can call it: `fenced(account, { open: ['balance'] })`. Each
 * handler takes the pass as its first argument, which `lock.guard(ref)` adds. Older passes are refused with StaleToken.
 * `open` names the handlers that take none: reads for everybody, and those that the actor's own timers and watches
 * call.
 */
export function fenced<B extends AnyBehavior, const Open extends keyof HandlersOf<B> & string = never>(
  inner: B,
  options: { open?: readonly Open[] } = {},
): Fenced<B, Open> {
  checkOptions('fenced', options, { open: 'array' })
  const { open = [] } = options
  const opened = Object.fromEntries(open.map(name => [name, true]))
  if (inner?.handlers !== undefined) checkOptions('fenced: open', opened, Object.keys(inner.handlers as object))
  return fencing(inner, { open }) as never
}
