// A ref to one of a host's own keys, where that host has the actor of another group's key: what `stale()` and
// `replicas()` make of `accounts.at('ann')`.
//
// Invariant: its messages take the path of the outer key, so the host is opened if it has not been yet.
import { listed } from './caller.ts'
import { RoutedRef } from './keyed-ref.ts'
import type { LiveActor } from './live-actor.ts'

/** In place of a method, for the gateway of the outer key: (the host's key, method, ...args). */
export const HOST_KEY = '~host key'

export class HostKeyRef extends RoutedRef {
  readonly #hostKey: string

  constructor(outer: RoutedRef, hostKey: string, owner = outer.owner, limits = outer.limits) {
    super(outer.group, outer.protocol, outer.key, owner, limits)
    this.#hostKey = hostKey
  }

  override bound(owner: LiveActor | undefined, limits = this.limits): RoutedRef {
    return new HostKeyRef(super.bound(owner, limits), this.#hostKey)
  }
  override sendTell(method: number, shape: number, argument: unknown): void {
    this.tellUnknown(this.nameOf(method), listed(shape, argument))
  }
  override sendAsk(method: number, _name: string, shape: number, argument: unknown): Promise<unknown> {
    return this.askUnknown(this.nameOf(method), listed(shape, argument))
  }
  override tellUnknown(name: string, args: readonly unknown[]): void {
    super.tellUnknown(HOST_KEY, [this.#hostKey, name, ...args])
  }
  override askUnknown(name: string, args: readonly unknown[]): Promise<unknown> {
    return super.askUnknown(HOST_KEY, [this.#hostKey, name, ...args])
  }
}
