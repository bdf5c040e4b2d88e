// Converts between an actor's state in memory and its stored text, and takes a faulted turn's changes back.
//
// Invariants:
// - `#text` is the state after the last ended transaction, whether that is stored yet or not.
// - A key whose state is still that of a new actor is not stored, unless it has rows or reminders.
import { type BehaviorValue, INNER, OWN, stateOf, wraps } from '../core/behaviors/definition.ts'
import { InvalidCall, messageOf } from '../core/errors.ts'
import type { Cell } from '../core/turns/cell.ts'
import { isPromise } from '../core/turns/turns.ts'
import type { Claimed, JsonText } from '../store/contract.ts'
import { decode, encode, type RefHooks } from '../store/values.ts'
import type { Changes } from './changes.ts'
import { NotStored } from './errors.ts'

/** Returns the columns that are stored beside a state. The version is that of the behavior by default. */
export type Describe = (state: never) => { readonly status?: string | undefined; readonly version?: number | undefined }

export class StoredState {
  readonly #cell: Cell
  readonly #behavior: BehaviorValue
  readonly #refs: RefHooks
  readonly #describe: Describe | undefined
  #text: JsonText = ''
  /** The version under which the state is stored; undefined if the key has no state in the store. */
  #version: number | undefined = undefined

  constructor(cell: Cell, behavior: BehaviorValue, refs: RefHooks, describe: Describe | undefined) {
    this.#cell = cell
    this.#behavior = behavior
    this.#refs = refs
    this.#describe = describe
  }

  /** True if the store has the state under an older version. */
  get isUpgraded(): boolean {
    return this.#version !== undefined && this.#version < this.#behavior.version
  }

  /** Gives the actor its stored state, or that of a new actor. Throws if this code cannot use the stored one. */
  load({ state, version }: Pick<Claimed, 'state' | 'version'>): void {
    if (state === null) return this.#reset()
    const { name, version: own } = this.#behavior
    if (version > own) {
      const why = `its state has version ${version}, and this node runs version ${own} of '${name}'; update the node`
      throw new NotStored(this.#cell.extra!.as!.id, why)
    }
    this.#text = this.#withWrappers(state)
    this.#version = version
    if (version === own) return this.rollBack()
    this.#cell.state = this.#upgraded(version, decode(this.#text, this.#refs))
    this.#text = this.#encode()
  }
  /** Puts a state that was stored without wrappers into those that the behavior has now, each with a new state. */
  #withWrappers(text: JsonText): JsonText {
    let wrappers = 0
    for (let layer = this.#behavior[wraps]; layer !== undefined; layer = layer.inner[wraps]) wrappers++
    if (wrappers === 0) return text
    const old = decode(text, this.#refs)
    let stored = 0
    for (let part = old; stored < wrappers && isLayer(part); part = part[INNER]) stored++
    if (stored === wrappers) return text
    if (stored > 0) {
      const { name } = this.#behavior
      throw new InvalidCall(
        `${this.#cell.extra!.as!.id} was stored with fewer wrappers than '${name}' has; put them back`,
      )
    }
    this.#reset()
    const fresh = decode(this.#text, this.#refs) as Record<string, unknown>
    let innermost = fresh
    for (let depth = 1; depth < wrappers; depth++) innermost = innermost[INNER] as Record<string, unknown>
    innermost[INNER] = old
    return encode(fresh, this.#refs, 'state')
  }
  #upgraded(from: number, old: unknown): unknown {
    const { name, version, upgrade } = this.#behavior
    const subject = `${this.#cell.extra!.as!.id} has a state of version ${from}`
    if (upgrade === undefined)
      throw new InvalidCall(`${subject}: give version ${version} of '${name}' an upgrade(fromVersion, old)`)
    let state: unknown
    try {
      state = upgrade(from, old)
    } catch (error) {
      throw new InvalidCall(`${subject}, and upgrade threw: ${messageOf(error)}`, { cause: error })
    }
    if (isPromise(state)) throw new InvalidCall(`${subject}, and upgrade returned a promise instead of the new state`)
    return state
  }
  #reset(): void {
    const cell = this.#cell
    const copy = <T>(value: T): T => cell.core.copyFor(value, cell) as T
    cell.state = stateOf(this.#behavior, copy, copy(cell.init), undefined)
    this.#text = this.#encode()
    this.#version = undefined
  }

  /** Returns the state as text. Throws NotStorable. */
  #encode(): JsonText {
    const { snapshot } = this.#behavior
    const { state } = this.#cell
    return encode(snapshot === undefined ? state : snapshot(state), this.#refs, 'state')
  }

  /** Adds the state to a transaction's changes if the store needs it. Throws NotStorable, and then changes nothing. */
  save(changes: Changes): void {
    const text = this.#encode()
    const columns = this.#describe?.(this.#cell.state as never)
    const version = columns?.version ?? this.#behavior.version
    const isOutdated = this.#version === undefined ? changes.needsState : this.#version !== version
    if (text === this.#text && !isOutdated) return
    changes.state = { state: text, version, status: columns?.status }
    this.#text = text
    this.#version = version
  }
  /** Makes a transaction delete the key, and gives the actor the state of a new one. */
  forget(changes: Changes): void {
    const wasStored = this.#version !== undefined
    this.#reset()
    changes.forget()
    // A key without a stored state has no rows and no reminders either.
    changes.forgets = wasStored
    if (changes.messages?.size === 0) changes.messages = undefined
  }
  /** Replaces the actor's state by that of the last ended transaction. */
  rollBack(): void {
    const { restore } = this.#behavior
    const plain = decode(this.#text, this.#refs)
    this.#cell.state = restore === undefined ? plain : restore(plain)
  }
}

/** True if the value has the form in which a wrapper combines its own state with the inner one. */
function isLayer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.keys(value).join() === `${OWN},${INNER}`
}
