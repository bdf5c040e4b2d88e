// The state of a behavior with wrappers around it, as copies have it: the fields of all layers as one state that merges.
//
//   counted(post)  ──▶  { views, title, '~counted calls' }, for the other copies
//                  ──▶  the state of each layer, made of the same fields, for its turns
//
// Invariants: the behavior's own fields keep their names, so a wrapper can come or go while the content stays. What a
// wrapper has per copy is told to nobody. It begins with the key's actor, and ends with it.
import { type AnyBehavior, InvalidCall } from '@troupe/actors'
import { type Layer, layersOf } from '@troupe/actors/hosting'
import { isMergeable, isReplicated, united } from '../mergeable/mergeable.ts'

export class LayeredState {
  readonly #behavior: AnyBehavior
  readonly #init: unknown
  /** By a state that merges: the parts that it was made of, by layer. */
  readonly #parts = new WeakMap<object, readonly unknown[]>()
  /** By a state that turns work on: the one that merges. */
  readonly #merged = new WeakMap<object, object | undefined>()

  /** Throws InvalidCall where the copies of a layer cannot merge. */
  constructor(group: string, behavior: AnyBehavior, init: unknown) {
    this.#behavior = behavior
    this.#init = init
    const layers = layersOf(behavior, behavior.state(init))
    const wrong = layers.find(layer => !isOwn(layer) && !isMergeable(layer.state))
    if (wrong === undefined) {
      checkUnshared(group, [...layers, ...layersOf(behavior, behavior.state(init))])
      return
    }
    const isWrapper = wrong !== layers.at(-1)
    throw new InvalidCall(
      `available '${group}': copies of ${isWrapper ? 'the wrapper ' : ''}'${wrong.name}' cannot merge: make its state with mergeable({ … }), from @troupe/ring/mergeable${isWrapper ? '. If each copy may have a state of its own, as a cache may, declare the wrapper with perCopy: true' : ''}`,
    )
  }
  /** Of a key that is new here. */
  make(): object {
    const state = this.#behavior.state(this.#init) as object
    const layers = layersOf(this.#behavior, state)
    if (layers.length === 1) return state
    const names = new Map<string, number>()
    const parts = layers.toReversed().flatMap((layer, at) => {
      if (isOwn(layer)) return []
      const count = (names.get(layer.name) ?? 0) + 1
      if (at > 0) names.set(layer.name, count)
      const prefix = at === 0 ? '' : `${'~'.repeat(count)}${layer.name} `
      return [[layer.state as object, (field: string) => prefix + field] as const]
    })
    const merged = united(parts)
    this.#parts.set(
      merged,
      layers.map(layer => layer.state),
    )
    return merged
  }
  /** What turns work on. `last`: the same of the turn before; undefined for an actor's first one. */
  forTurn(merged: object, last: unknown): unknown {
    const parts = this.#parts.get(merged)
    if (parts === undefined) return merged
    const state = (last ?? this.#behavior.state(this.#init)) as object
    if (this.#merged.get(state) === merged) return state
    layersOf(this.#behavior, state).forEach((layer, at) => {
      if (!isOwn(layer)) layer.state = parts[at]
    })
    this.#merged.set(state, merged)
    return state
  }
  /** Whether `last`, the state of the turn before, was replaced since by code outside of any turn. */
  isForeign(last: unknown): boolean {
    return last !== undefined && !this.#merged.has(last as object) && !isReplicated(last)
  }
  /** Whether a turn has put something else in the place of what merges: the other copies would never hear of that. */
  isReplaced(merged: object, before: unknown, now: unknown): boolean {
    const parts = this.#parts.get(merged)
    if (now !== before || parts === undefined) return now !== before
    const layers = layersOf(this.#behavior, now)
    const isWrong = layers.some((layer, at) => !isOwn(layer) && layer.state !== parts[at])
    if (isWrong) this.#merged.set(now as object, undefined) // the next turn gets what merges again
    return isWrong
  }
}

/** A field belongs to one state: of one that all keys shared, only one key would tell the other copies. */
function checkUnshared(group: string, layers: readonly Layer[]): void {
  const fields = layers.flatMap(layer => (isOwn(layer) ? [] : Object.entries(layer.state as object)))
  const shared = fields.find(([, field], at) => fields.findIndex(([, other]) => other === field) < at)
  if (shared !== undefined)
    throw new InvalidCall(
      `available '${group}': the field '${shared[0]}' is used twice: make each field inside state(), which is called for each key`,
    )
}

/** Whether each copy has its own; a wrapper without a state has nothing to merge. */
function isOwn({ isPerCopy, state }: Layer): boolean {
  return isPerCopy || state === undefined
}
