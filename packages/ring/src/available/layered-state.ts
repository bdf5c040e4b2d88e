// Combines the states of a behavior and its wrappers (the layers) into one mergeable state for replication.
//
//   counted(post)  ──▶  { views, title, '~counted calls' }, for the other replicas
//                  ──▶  the state of each layer, made of the same fields, for its turns
//
// Invariants:
// - The behavior's own fields keep their names, so a wrapper can be added or removed without losing data.
// - A wrapper's `perCopy` state is not replicated. It lives as long as the key's actor.
import { type AnyBehavior, InvalidCall } from '@troupe/actors'
import { type Layer, layersOf } from '@troupe/actors/internal'
import { isMergeable, isReplicated, combineStates } from '../mergeable/mergeable.ts'

export class LayeredState {
  readonly #behavior: AnyBehavior
  readonly #init: unknown
  /** For each combined, replicated state: the separate states of the behavior and its wrappers that it consists of. */
  readonly #parts = new WeakMap<object, readonly unknown[]>()
  /** For each state that handlers work on: the combined state that is replicated. */
  readonly #merged = new WeakMap<object, object | undefined>()

  /**
   * Throws InvalidCall if the behavior, or a wrapper around it, has a state that must be replicated but is not
   * mergeable.
   */
  constructor(group: string, behavior: AnyBehavior, init: unknown) {
    this.#behavior = behavior
    this.#init = init
    const layers = layersOf(behavior, behavior.state(init))
    const wrong = layers.find(layer => !isLocalLayer(layer) && !isMergeable(layer.state))
    if (wrong === undefined) {
      checkUnshared(group, [...layers, ...layersOf(behavior, behavior.state(init))])
      return
    }
    const isWrapper = wrong !== layers.at(-1)
    throw new InvalidCall(
      `available '${group}': copies of ${isWrapper ? 'the wrapper ' : ''}'${wrong.name}' cannot merge: make its state with mergeable({ … }), from @troupe/ring/mergeable${isWrapper ? '. If each copy may have a state of its own, as a cache may, declare the wrapper with perCopy: true' : ''}`,
    )
  }
  /**
   * Creates the state for a key that is new on this node: the states of the behavior and its wrappers, combined into
   * one.
   */
  make(): object {
    const state = this.#behavior.state(this.#init) as object
    const layers = layersOf(this.#behavior, state)
    if (layers.length === 1) return state
    const names = new Map<string, number>()
    const parts = layers.toReversed().flatMap((layer, at) => {
      if (isLocalLayer(layer)) return []
      const count = (names.get(layer.name) ?? 0) + 1
      if (at > 0) names.set(layer.name, count)
      const prefix = at === 0 ? '' : `${'~'.repeat(count)}${layer.name} `
      return [[layer.state as object, (field: string) => prefix + field] as const]
    })
    const merged = combineStates(parts)
    this.#parts.set(
      merged,
      layers.map(layer => layer.state),
    )
    return merged
  }
  /**
   * Returns the state that a turn works on. `last` is the previous turn's state, or undefined in an actor's first turn.
   */
  forTurn(merged: object, last: unknown): unknown {
    const parts = this.#parts.get(merged)
    if (parts === undefined) return merged
    const state = (last ?? this.#behavior.state(this.#init)) as object
    if (this.#merged.get(state) === merged) return state
    layersOf(this.#behavior, state).forEach((layer, at) => {
      if (!isLocalLayer(layer)) layer.state = parts[at]
    })
    this.#merged.set(state, merged)
    return state
  }
  /** True if code outside any turn has replaced `ctx.state` (`last`) with an object that is not replicated. */
  isForeign(last: unknown): boolean {
    return last !== undefined && !this.#merged.has(last as object) && !isReplicated(last)
  }
  /** True if a turn has replaced a mergeable state with another object, which would never be replicated. */
  isReplaced(merged: object, before: unknown, now: unknown): boolean {
    const parts = this.#parts.get(merged)
    if (now !== before || parts === undefined) return now !== before
    const layers = layersOf(this.#behavior, now)
    const isWrong = layers.some((layer, at) => !isLocalLayer(layer) && layer.state !== parts[at])
    // the handler replaced a replicated state: forget the association, so that the next turn gets the original back
    if (isWrong) this.#merged.set(now as object, undefined)
    return isWrong
  }
}

/** Throws if two states share a field. Changes of a field that all keys shared would be replicated for only one key. */
function checkUnshared(group: string, layers: readonly Layer[]): void {
  const fields = layers.flatMap(layer => (isLocalLayer(layer) ? [] : Object.entries(layer.state as object)))
  const shared = fields.find(([, field], at) => fields.findIndex(([, other]) => other === field) < at)
  if (shared !== undefined)
    throw new InvalidCall(
      `available '${group}': the field '${shared[0]}' is used twice: make each field inside state(), which is called for each key`,
    )
}

/**
 * True if the state of a layer (the behavior, or a wrapper around it) is not replicated: it is declared `perCopy`, or
 * is undefined.
 */
function isLocalLayer({ isPerCopy, state }: Layer): boolean {
  return isPerCopy || state === undefined
}
