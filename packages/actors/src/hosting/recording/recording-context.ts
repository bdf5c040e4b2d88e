// The `ctx` of a recorded actor (recorded-actor.ts). The host supplies time and randomness, and effects are recording.
//
// Invariant: nothing here touches this thread's clock, randomness, actors or channels.
import { callerIn } from '../../core/actors/call.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import type { Identity } from '../../core/actors/caller.ts'
import { readCaller } from '../../core/behaviors/shared-ask.ts'
import type { Channel } from '../../core/channels/ends.ts'
import type { Context } from '../../core/context/context.ts'
import { InvalidCall, describeValue } from '../../core/errors.ts'
import { DeferredReply } from '../../core/actors/deferred-reply.ts'
import type { Task } from '../../core/goroutines/task.ts'
import { isRecord } from '../../core/values/fields.ts'
import { objectsIn } from '../../core/values/objects-in.ts'
import type { Call, Moment } from './recorded-actor.ts'
import type { Recording } from './recording.ts'

type ContextClass = new (recording: Recording, call: Call, at: Moment) => Context
let contextClass: ContextClass | undefined

export function recordingContext(recording: Recording, call: Call, at: Moment): Context {
  contextClass ??= extend(recording.core.contextClass)
  return new contextClass(recording, call, at)
}

/** The base class comes from the thread. The package's entry loads this file, and `Context` imports most of the core. */
// oxlint-disable-next-line max-lines-per-function -- its body is a class
const extend = (Base: typeof Context): ContextClass =>
  class RecordingContext extends Base {
    readonly #recording: Recording
    readonly #call: Call
    readonly #at: Moment
    /** In a wrapped behavior: the outer context, and the key of this layer's part of its state. */
    readonly #part: { readonly of: Context; readonly key: string } | undefined
    #randomState: number

    constructor(recording: Recording, call: Call, at: Moment, part?: { readonly of: Context; readonly key: string }) {
      super(recording.cell, undefined)
      this.#recording = recording
      this.#call = call
      this.#at = at
      this.#part = part
      this.#randomState = at.seed
    }

    /**
     * Always true: handlers of a replicated actor must not wait, so that all replicas compute the same; see `Settled`.
     */
    override get synchronous(): boolean {
      return true
    }
    override get state(): unknown {
      return this.#part === undefined ? super.state : (this.#part.of.state as Record<string, unknown>)[this.#part.key]
    }
    override set state(state: unknown) {
      if (this.#part === undefined) super.state = state
      else (this.#part.of.state as Record<string, unknown>)[this.#part.key] = state
    }
    override layer(key: string): Context {
      return new RecordingContext(this.#recording, this.#call, this.#at, { of: this, key })
    }
    override get key(): string {
      return this.#recording.key
    }
    override get sender(): ActorRef | undefined {
      return (this.#call.sender as ActorRef | undefined)?.bound(this.#recording.cell)
    }
    override get caller(): Identity | undefined {
      const { method, args } = this.#call
      return readCaller(callerIn(method, args)) as Identity | undefined
    }
    override get isReading(): boolean {
      return this.#recording.isReadonly(this.#call.method)
    }
    override get asked(): boolean {
      return this.#call.asked
    }
    override now(): number {
      return this.#at.time
    }
    /**
     * Returns the ms since the actor's start. It counts from the start, not from the first call of `elapsed`, because
     * only the start is the same on all replicas.
     */
    override elapsed(): number {
      return this.now() - this.#recording.origin
    }
    /**
     * Returns a deterministic random number (Mulberry32, by Tommy Ettinger), so that all replicas get the same. Each
     * wrapper layer starts again from the turn's seed.
     */
    override random(): number {
      let t = (this.#randomState = (this.#randomState + 0x6d2b79f5) | 0)
      t = Math.imul(t ^ (t >>> 15), t | 1)
      t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
      return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
    }
    override get log(): Record<'info' | 'warn' | 'error', (text: string, data?: unknown) => void> {
      const line = (level: 'info' | 'warn' | 'error') => (text: string, data?: unknown) =>
        void this.#recording.effects.push({ do: 'log', level, text, data })
      return { info: line('info'), warn: line('warn'), error: line('error') }
    }

    override after(ms: number, then: string, ...args: unknown[]): { timer: number } {
      return this.#timer(ms, undefined, then, args)
    }
    override every(ms: number, then: string, ...args: unknown[]): { timer: number } {
      return this.#timer(ms, ms, then, args)
    }
    #timer(ms: number, period: number | undefined, then: string, args: unknown[]): { timer: number } {
      const recording = this.#recording
      if (!Number.isFinite(ms) || ms < 0 || period === 0)
        throw new InvalidCall(`a timer cannot be set to ${describeValue(ms)}; pass a number of ms, for every() above 0`)
      recording.checkHandler(then)
      const timer = ++recording.made
      const copiedArgs = copyArgumentsForSnapshot(recording, args)
      recording.timers.set(timer, { method: then, args: copiedArgs, due: this.now() + ms, period })
      return { timer }
    }
    override cancel(timer: { timer: number } | null | undefined): void {
      if (timer) this.#recording.timers.delete(timer.timer)
    }
    override watch(ref: ActorRef, then: string, ...args: unknown[]): void {
      const recording = this.#recording
      if (!(ref instanceof ActorRef)) throw new InvalidCall('watch: the first argument must be a ref')
      recording.checkHandler(then)
      const copiedArgs = copyArgumentsForSnapshot(recording, args)
      const { id } = ref.actor // throws for a ref that cannot be watched
      if (!recording.watches.has(id)) recording.effects.push({ do: 'watch', ref: ref.bound(undefined) })
      recording.watches.set(id, { ref, method: then, args: copiedArgs })
    }
    override unwatch(ref: ActorRef): void {
      if (this.#recording.watches.delete(ref.id))
        this.#recording.effects.push({ do: 'unwatch', ref: ref.bound(undefined) })
    }
    override later(): DeferredReply {
      const number = this.asked ? ++this.#recording.made : 0
      return new DeferredReply(this.#recording.core, -1, number, this.#recording.cell)
    }

    #refuse(call: string, why: string): never {
      throw this.#recording.refused(`ctx.${call}`, why)
    }
    override spawn(): never {
      return this.#refuse(
        'spawn',
        'there would be a child for each replica; tell an actor outside of the group what you need',
      )
    }
    override go(): Task {
      return this.#refuse('go', 'the goroutine would run once for each replica')
    }
    override goAll(): Promise<never> {
      return this.#refuse('goAll', 'the goroutines would run once for each replica')
    }
    override produce(): never {
      return this.#refuse('produce', 'the goroutine would run once for each replica')
    }
    override run(): Promise<never> {
      return this.#refuse('run', 'the result may differ between replicas')
    }
    override channel(): Channel {
      return this.#refuse('channel', 'there would be a channel for each replica')
    }
    override lookup(): Promise<never> {
      return this.#refuse('lookup', 'each replica may find another actor; pass the ref as an argument')
    }
    override group(): never {
      return this.#refuse(
        'group',
        'a replica that replays its log may not know the group yet; pass its handle as an argument',
      )
    }
    override pipe(): void {
      this.#refuse('pipe', 'the promise may end differently on each replica')
    }
    override forward(): void {
      this.#refuse('forward', 'it must answer itself')
    }
    override moveTo(): void {
      this.#refuse('moveTo', 'it cannot move as one actor; replicas(ref) moves replicas')
    }
    override stop(): void {
      this.#refuse('stop', 'it cannot stop itself')
    }
  }

/** Copies a timer's or watch's arguments, giving each object a prototype, as restoring them from a snapshot would. */
function copyArgumentsForSnapshot({ core, cell }: Recording, args: unknown[]): unknown[] {
  const copy = core.copyFor(args, cell) as unknown[]
  for (const object of objectsIn(copy)) if (isRecord(object)) Object.setPrototypeOf(object, Object.prototype)
  return copy
}
