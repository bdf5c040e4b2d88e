// Reports what a state loses when a move, a checkpoint or a store copies it, if its handlers would then act differently.
//
// Invariants:
// - A check only logs, and changes no state.
// - The first copies of a behavior's states are checked, and later ones are sampled. So a copy costs a decrement.
import { plainOptionsOf } from '../actors/ref-options.ts'
import { ActorRef } from '../actors/ref.ts'
import { persistence } from '../behaviors/definition.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { isRecord } from '../values/fields.ts'
import { formatKey, serializerOf } from '../values/sendable.ts'
import { hasChanged, partsOf, type StatePart } from '../values/state-parts.ts'
import { isFromFirstState } from './first-states.ts'
import type { GroupThread } from './thread.ts'

const UNSAMPLED_COPIES = 32
const COPIES_PER_SAMPLE = 1_000
/** For how many commits an object that occurs twice is watched, after a check has found it. */
const WATCHED_COMMITS = 16

export class StateCopies {
  readonly #core: GroupThread
  readonly #checks = new WeakMap<LoadedBehavior, number>()
  readonly #evictions = new WeakMap<LoadedBehavior, number>()
  readonly #reported = new WeakSet<LoadedBehavior>()

  constructor(core: GroupThread) {
    this.#core = core
  }

  /**
   * Checks a state that is being copied, and returns the parts that it has looked at. It sets `copiesUntilCheck`.
   * A replica's snapshot treats refs as the store does, but keeps an object without a prototype.
   */
  check(cell: Cell, isReplica = false): readonly StatePart[] {
    const loaded = cell.loaded!
    const checks = (this.#checks.get(loaded) ?? 0) + 1
    this.#checks.set(loaded, checks)
    loaded.copiesUntilCheck = checks < UNSAMPLED_COPIES ? 0 : COPIES_PER_SAMPLE
    const behavior = loaded.behavior[persistence] ? loaded.behavior[persistence].usersBehavior() : loaded.behavior
    if (behavior === undefined || traitsOf(loaded.protocol)?.internal === true) return []
    if (behavior.snapshot !== undefined || behavior.restore !== undefined) return []
    const { parts } = partsOf(cell.state)
    const isSaved = isReplica || loaded.behavior[persistence] !== undefined
    for (const part of parts) {
      const loss = lossOf(part, isReplica) ?? (isSaved ? lossInStoreOf(part) : undefined)
      if (loss === undefined) continue
      this.#warn(cell, `${loss}, or give the behavior snapshot and restore`)
      break
    }
    return parts
  }

  /**
   * Like `check`, for a store, which loads an object that occurs twice as two. That matters only if the object changes
   * later. If there is one, this returns a function to call at the next commits, until it returns false.
   */
  checkStored(cell: Cell): (() => boolean) | undefined {
    const repeated = repeatedAmong(this.check(cell))
    if (repeated.length === 0) return undefined
    let commits = 0
    return () => {
      const changed = new Set(repeated.filter(hasChanged).map(({ object }) => object))
      if (changed.size === 0) return ++commits < WATCHED_COMMITS
      const part = repeatedAmong(partsOf(cell.state).parts).find(({ object }) => changed.has(object))
      if (part === undefined) return false
      const problem = `${part.path} is also in another place, and has been changed`
      this.#warn(
        cell,
        `${problem}. The store loads it as two separate objects. Keep it in one place, and its id elsewhere`,
      )
      return false
    }
  }

  /** Checks the state of an idle key, which its shard gets in a message. Checkpoints have checked all else. */
  checkEvicted(cell: Cell): void {
    const loaded = cell.loaded!
    const evictions = this.#evictions.get(loaded) ?? 0
    this.#evictions.set(loaded, evictions + 1)
    if (loaded.behavior.snapshot !== undefined || loaded.behavior.restore !== undefined) return
    if (evictions >= UNSAMPLED_COPIES && evictions % COPIES_PER_SAMPLE !== 0) return
    const loss = partsOf(cell.state).parts.map(lossInStoreOf).find(Boolean)
    if (loss !== undefined) this.#warn(cell, `${loss}, or give the behavior snapshot and restore`)
  }

  /** Warns once for a behavior. A path may hold users' keys, so each text could be a new one. */
  #warn(cell: Cell, text: string): void {
    const loaded = cell.loaded!
    if (this.#reported.has(loaded)) return
    this.#reported.add(loaded)
    const name = cell.extra?.as?.group.name ?? loaded.behavior.name
    this.#core.stateChecks.warnOnce(cell, `in an actor of '${name}', ${text}`)
  }
}

function lossOf({ object, path }: StatePart, keepsBare: boolean): string | undefined {
  if (!isRecord(object) || serializerOf(object) !== undefined) return undefined
  const copy = 'when the state is moved or saved'
  // Libraries return rows without a prototype, or with hidden properties. Only those of `state()` are surely meant.
  const isMeant = isFromFirstState(object)
  if (isMeant && !keepsBare && Object.getPrototypeOf(object) === null)
    return `${path} has no prototype, but gets one ${copy}, with names such as 'constructor'. Use a Map`
  for (const key of Reflect.ownKeys(object)) {
    const { writable, enumerable } = Object.getOwnPropertyDescriptor(object, key)!
    const isCopied = enumerable === true && typeof key === 'string'
    if (isCopied && writable === undefined)
      return `the getter ${path}${formatKey(key)} becomes a fixed value ${copy}. Compute it in a function`
    if (!isCopied && isMeant) return `${path} loses its hidden property ${String(key)} ${copy}. Use an ordinary one`
  }
  return undefined
}

function lossInStoreOf({ path, values }: StatePart): string | undefined {
  if (!values.some(value => value instanceof ActorRef && plainOptionsOf(value) !== undefined)) return undefined
  return `a ref in ${path} loses the options of with() when the state is saved. Call with() where you use the ref`
}

/** Returns the parts that can be reached by several paths. */
function repeatedAmong(parts: readonly StatePart[]): StatePart[] {
  const byObject = new Map<unknown, StatePart>(parts.map(part => [part.object, part]))
  const childrenOf = ({ values }: StatePart): StatePart[] => values.flatMap(value => byObject.get(value) ?? [])
  const reached = new Set<StatePart>()
  const repeated = new Set<StatePart>()
  for (const child of parts.flatMap(childrenOf)) (reached.has(child) ? repeated : reached).add(child)
  // A set visits what is added while it is iterated.
  for (const part of repeated) for (const child of childrenOf(part)) repeated.add(child)
  return [...repeated]
}
