// What a system, a simulation, a turn and a goroutine offer alike: channels, goroutines, runs, actors and where to find
// them.
//
// Invariants: each call first asks who hosts, which throws once that one no longer may. What an actor or a goroutine
// gets is its own: refs and channel ends send in its name, actors are its children, runs end with it. What a system
// gets is nobody's. A spawn by a system resolves when the actor has started; in a turn the ref comes at once.
import { ActorRef } from '../actors/ref.ts'
import type { BehaviorValue } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { Channel } from '../channels/ends.ts'
import type { ChannelOverflow } from '../channels/channel.ts'
import { InvalidCall, SystemClosed } from '../errors.ts'
import { refuseGoroutine } from './goroutine.ts'
import { type HostedValue, isHosted, opened, opening } from './opening.ts'
import { RoutedRef } from '../actors/keyed-ref.ts'
import type { RootSpawnOptions, SpawnOptions } from './spawn.ts'
import { go, type Task } from './task.ts'
import { type Host, threadOf } from './thread.ts'
import type { Place } from '../peers/places.ts'

type LogLevel = 'info' | 'warn' | 'error'

/** Gives who hosts: an actor, or a thread's core. Throws when that is over. */
export const host: unique symbol = Symbol('host')

const NO_OPTIONS: SpawnOptions = {}

abstract class Scope {
  abstract [host](): Host

  channel(options?: { capacity?: number; overflow?: ChannelOverflow }): Channel {
    const by = this[host]()
    return new Channel(threadOf(by).channels.make(options), by.cell)
  }
  go(what: unknown, ...rest: unknown[]): Task {
    return go(this[host](), what, rest).task
  }
  run(work: unknown, ...args: unknown[]): Promise<unknown> {
    const by = this[host]()
    // this very promise: where nobody awaits it, its end with its actor is no unhandled rejection
    return threadOf(by).offloads.run(work, args, by.cell)
  }
  async lookup(behavior: BehaviorValue, name: string): Promise<ActorRef | undefined> {
    const by = this[host]()
    refuseGoroutine('lookup', behavior)
    const address = await threadOf(by).names.find(behavior, name)
    return address && new ActorRef(address, by.cell)
  }
}

/** A system's, or a simulation's. */
export abstract class SystemScope extends Scope {
  /** Whether `close` has been called. Actors may still start others while `stopping` hooks run, but the program not. */
  protected abstract readonly isClosing: boolean

  #refuseIfClosing(call: string): void {
    if (this.isClosing) throw new SystemClosed(`${call}: the system is closed`)
  }
  override go(what: unknown, ...rest: unknown[]): Task {
    this.#refuseIfClosing('go')
    return super.go(what, ...rest)
  }
  /** Moves all of them; one error is given as it is, several as one AggregateError. */
  async move(refs: ActorRef | readonly ActorRef[], to: Place): Promise<void> {
    const all = Array.isArray(refs) ? (refs as readonly ActorRef[]) : [refs as ActorRef]
    const moved = await Promise.allSettled(all.map(ref => ref.move(to)))
    const errors = moved.flatMap(one => (one.status === 'rejected' ? [one.reason as unknown] : []))
    if (errors.length === 1) throw errors[0]
    if (errors.length > 1) throw new AggregateError(errors, `${errors.length} of ${all.length} actors did not move`)
  }
  /** Of a hosted behavior, it gives what its host does. */
  async spawn(what: BehaviorValue | HostedValue, init?: unknown, options?: RootSpawnOptions): Promise<unknown> {
    this.#refuseIfClosing('spawn')
    if (isHosted(what)) {
      if (options?.wait !== undefined) {
        throw new InvalidCall('spawn: a group, such as sharded or replicated, must be waited for; leave out wait')
      }
      const handle = await what[opening](this, init, options)
      what[opened]?.(this, handle)
      return handle
    }
    const address = await threadOf(this[host]()).spawning.root(what, init, options ?? NO_OPTIONS)
    return new ActorRef(address, undefined)
  }
}

/** A turn's, or a goroutine's. */
export abstract class ActorScope extends Scope {
  abstract override [host](): Cell

  spawn(behavior: BehaviorValue, init?: unknown, options?: SpawnOptions & { as?: unknown }): ActorRef {
    const cell = this[host]()
    if (isHosted(behavior)) {
      const text = `${cell.address.id}: spawn: a behavior with a host, such as sharded or available, cannot be a child: open it with system.spawn, and pass its ref or handle to this actor`
      throw new InvalidCall(text, { actor: cell.address.id })
    }
    if (options === undefined)
      return new ActorRef(threadOf(cell).spawning.child(cell, behavior, init, NO_OPTIONS), cell)
    const { as, ...rest } = options
    const routed = as === undefined ? undefined : checkedRoute(cell, as, rest)
    const core = threadOf(cell)
    const address = core.spawning.child(cell, behavior, init, rest)
    if (routed !== undefined) {
      const child = core.directory.at(address)!
      child.more.as = routed
      if (cell.extra?.merges !== true) core.leaseGate.bind(child)
    }
    return new ActorRef(address, cell)
  }
  get log(): Record<LogLevel, (text: string, data?: unknown) => void> {
    const cell = this[host]()
    const line = (level: LogLevel) => (text: string, data?: unknown) => threadOf(cell).log(cell, level, text, data)
    return { info: line('info'), warn: line('warn'), error: line('error') }
  }
  now(): number {
    return this[host]().core.platform.wall()
  }
  random(): number {
    return this[host]().core.platform.random()
  }
}

/** The ref of a group that is to lead to a child: it stands beside its router, which is its parent. */
function checkedRoute(cell: Cell, as: unknown, { on, name }: SpawnOptions): RoutedRef {
  const { id } = cell.address
  if (!(as instanceof RoutedRef)) {
    throw new InvalidCall(`${id}: spawn({ as }) needs a ref of a group, made by keyed(…).at(key)`, { actor: id })
  }
  if (on === undefined && name === undefined) return as
  throw new InvalidCall(`${id}: an actor that is spawned as ${as.id} runs beside its router: leave out on and name`, {
    actor: id,
  })
}
