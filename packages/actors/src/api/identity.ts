// The identities of external callers. `identity<User>('user')` declares a kind of caller, for use in doors and
// handlers.
//
// Invariants:
// - The HTTP gateway or `ref.with({ caller })` sets the identity. A handler reads its own copy.
// - A kind is identified by its name alone, so it means the same on all threads and nodes.
import type { Identity } from '../core/actors/caller.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { threadOf } from '../core/feeds/thread.ts'
import type { Context as CoreContext } from '../core/context/context.ts'
import { InvalidCall, describeValue, Refusal } from '../core/errors.ts'
import type { AnyRef } from './ref.ts'

export type { Identity }

/** The `ctx` that any actor's handler receives, whatever its behavior. */
export interface Turn {
  readonly self: AnyRef
}
/**
 * An external caller's request at a door (an exposed endpoint), as an access rule sees it. It omits the call's
 * arguments: the handler itself must check those.
 */
export interface Knock {
  /** The name of the door (the exposed endpoint) that the caller has requested. */
  readonly door: string
  /** The key of the requested actor, if the endpoint leads to a group of actors that are addressed by key. */
  readonly key: string | undefined
  /** The name of the handler that the caller wants to call, or of the event that it wants to subscribe to. */
  readonly name: string
}
/** An access rule of a door (an endpoint for external callers): returns true to admit the caller. */
export type Rule = (who: Identity | undefined, knock: Knock) => boolean
/** A rule that maps a caller to the key of the one actor that it may reach. */
export interface KeyRule {
  readonly '~key': (who: Identity | undefined) => string
}

/** A kind of authenticated external caller, such as a user or a device, made by `identity`. */
export interface IdentityKind<Who> {
  /**
   * Makes the identity of a caller of this kind, for a gateway's `identify` to return or for `ref.with({ caller })`.
   */
  (who: Who): Identity
  readonly '~kind': string
  /**
   * In a handler: returns the caller. Throws a Refusal with the code `unauthorized` if the caller is not of this kind.
   */
  of(ctx: Turn): Who
  /** In a handler: returns the caller, or `undefined` if it is not of this kind. */
  maybe(ctx: Turn): Who | undefined
  /**
   * In a handler: returns the callers of this kind that are subscribed to this actor's events now, once for each
   * connected client, such as a browser page.
   */
  here(ctx: Turn): Who[]
  /**
   * In a handler: ends the subscriptions to this actor's events of the callers for whom `test` returns true. Their
   * clients reconnect at once, unless the `enter` rule of their door (exposed endpoint) refuses them.
   */
  dismiss(ctx: Turn, test: (who: Who) => boolean): void
  /**
   * Makes an access rule for `allow` of a door (an exposed endpoint): admits only the callers for whom `test` returns
   * true.
   */
  if(test: (who: Who, knock: Knock) => boolean): Rule
  /**
   * Makes a rule for `key` of a door (an exposed endpoint): each caller reaches only the actor whose key `of` returns
   * for them.
   */
  key(of: (who: Who) => string): KeyRule
}

/** Declares a kind of caller: `const user = identity<{ name: string }>('user')`. */
export function identity<Who>(kind: string): IdentityKind<Who> {
  if (typeof kind !== 'string' || kind === '' || kind.startsWith('~'))
    throw new InvalidCall(
      `identity: the name must be a string that does not begin with '~', and not ${describeValue(kind)}`,
    )
  const whoOf = (by: Identity | undefined): Who | undefined =>
    by?.['~identity'] === kind ? (by.who as Who) : undefined
  const requireCaller = (by: Identity | undefined): Who => {
    if (by?.['~identity'] === kind) return by.who as Who
    throw new Refusal('unauthorized', undefined, { message: `only a ${kind} can do this` })
  }
  return Object.assign((who: Who): Identity => ({ '~identity': kind, who }), {
    '~kind': kind,
    of: (ctx: Turn): Who => requireCaller((ctx as unknown as CoreContext).caller),
    maybe: (ctx: Turn): Who | undefined => whoOf((ctx as unknown as CoreContext).caller),
    here(ctx: Turn): Who[] {
      const cell = (ctx as unknown as CoreContext)[scopeOwner]()
      return (cell.extra?.feed?.subscribersOf(kind) ?? []).map(({ who }) => cell.core.copyFor(who, cell) as Who)
    },
    dismiss(ctx: Turn, test: (who: Who) => boolean): void {
      const context = ctx as unknown as CoreContext
      threadOf(context[scopeOwner]()).feeds.dismiss(context, by => by['~identity'] === kind && test(by.who as Who))
    },
    if:
      (test: (who: Who, knock: Knock) => boolean): Rule =>
      (by, knock) =>
        by?.['~identity'] === kind && test(by.who as Who, knock),
    key: (of: (who: Who) => string): KeyRule => ({ '~key': by => of(requireCaller(by)) }),
  })
}
