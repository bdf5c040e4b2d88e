// The actors of keys on this node: children of the group's host, which start with their first message.
//
// Invariants: a key has one actor at a time. While it ends, messages for the key are held in order, and go to the next
// actor. The state is not the actor's, so nothing else is lost with it.
import type { AnyBehavior, AnyRef, Context } from '@troupe/actors'
import { clock, holdMessage, isEnding, isWorking, keyed, type LastingScope, stopIfIdle } from '@troupe/actors/hosting'
import type { UntypedRef } from '../sharding/keyed-actor.ts'
import { copiedActor } from './copied-actor.ts'
import { copyWay } from './available-proxy.ts'
import type { CopySettings } from './settings.ts'

type HostContext = Context<unknown, 'ended'>
type Delivery = (actor: UntypedRef) => void

interface KeyActor {
  readonly ref: UntypedRef
  /** When it last got a message, or was seen at work. */
  usedAt: number
  /** What waits for its successor. */
  held: Delivery[] | undefined
}

/** Messages that wait for the next actor of one key. Further ones are refused by the actor that ends. */
const MAX_HELD = 65_536

export class KeyActors {
  readonly #ctx: HostContext
  readonly #scope: LastingScope
  readonly #inner: AnyBehavior
  readonly #settings: CopySettings
  readonly #actors = new Map<string, KeyActor>()
  #isClosed = false

  constructor(ctx: HostContext, scope: LastingScope, inner: AnyBehavior, settings: CopySettings) {
    this.#ctx = ctx
    this.#scope = scope
    this.#inner = inner
    this.#settings = settings
  }

  /** Passes on the message of the host's turn. */
  forward(ctx: Context, key: string, method: string, args: readonly unknown[]): void {
    const actor = this.#at(key)
    if (this.#takes(actor)) return ctx.forward(actor.ref, method, ...args)
    const send = holdMessage(ctx)
    ;(actor.held ??= []).push(ref => send(ref, method, args))
  }
  /** Calls `deliver` with the key's actor, behind the messages that are held for it. */
  send(key: string, deliver: Delivery): void {
    const actor = this.#at(key)
    if (this.#takes(actor)) deliver(actor.ref)
    else (actor.held ??= []).push(deliver)
  }
  #takes({ ref, held }: KeyActor): boolean {
    return held === undefined ? !isEnding(this.#scope, ref) : held.length >= MAX_HELD
  }
  #at(key: string): KeyActor {
    const actor = this.#actors.get(key) ?? this.#spawn(key)
    actor.usedAt = clock(this.#scope)
    return actor
  }
  #spawn(key: string): KeyActor {
    const ctx = this.#ctx
    const as = keyed(ctx, this.#inner, copyWay, this.#settings.group).at(key) as AnyRef
    const ref = ctx.spawn(copiedActor(this.#inner, undefined), undefined, { as, pinned: true }) as unknown as UntypedRef
    const actor: KeyActor = { ref, usedAt: clock(ctx), held: undefined }
    this.#actors.set(key, actor)
    ctx.watch(ref, 'ended', key, ref.id)
    return actor
  }
  ended(key: string, id: string): void {
    const actor = this.#actors.get(key)
    if (actor?.ref.id !== id) return
    this.#actors.delete(key)
    if (actor.held === undefined) return
    try {
      if (this.#isClosed) return
      this.#spawn(key) // first: if it fails, the messages are still there to be refused
      for (const deliver of actor.held.splice(0)) this.send(key, deliver)
    } finally {
      refuseHeld(actor)
    }
  }
  refOf(key: string): UntypedRef | undefined {
    return this.#actors.get(key)?.ref
  }

  /** Ends the actor of a key, behind the messages that are held for it. Its state stays. */
  async stop(key: string, drain: boolean): Promise<void> {
    const actor = this.#actors.get(key)
    if (actor?.held === undefined) return await actor?.ref.stop({ drain })
    await new Promise<void>(stopped => this.send(key, ref => stopped(ref.stop({ drain }))))
  }
  /** Ends them all, and starts none for what is held. */
  async stopAll(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#actors.values()].map(({ ref }) => ref.stop()))
  }
  /** All have ended with their host. */
  close(): void {
    this.#isClosed = true
    for (const actor of this.#actors.values()) refuseHeld(actor)
  }

  endIdle(): void {
    const { idle } = this.#settings
    if (idle === Infinity) return
    const now = clock(this.#scope)
    for (const actor of this.#actors.values()) {
      if (isWorking(this.#scope, actor.ref)) actor.usedAt = now
      else if (now - actor.usedAt > idle) void stopIfIdle(this.#scope, actor.ref).catch(() => {})
    }
  }
}

/** An actor that has ended fails their asks, and makes dead letters of their tells. */
function refuseHeld({ ref, held }: KeyActor): void {
  for (const deliver of held?.splice(0) ?? []) deliver(ref)
}
