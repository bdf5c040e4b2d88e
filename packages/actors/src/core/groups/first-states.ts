// Finds the objects that the first states of several actors share, as with `state: () => ({ ...EMPTY })`.
//
// Invariants:
// - An actor whose first state is plain data gets a copy of it, as it would with any move.
// - Any other state stays as it is, as its functions and instances may hold its parts. A change to a shared part is logged.
// - The first states of a behavior are checked, and later ones are sampled. So a spawn costs a decrement.
import { KeyedRefs } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Handler } from '../behaviors/definition.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { hasChanged, partsOf, type StatePart } from '../values/state-parts.ts'
import type { GroupThread } from './thread.ts'

const UNSAMPLED_STATES = 32
const STATES_PER_SAMPLE = 1_000
/** How many values of shared parts are compared before the calls of their behavior are sampled. */
const UNSAMPLED_VALUES = 20_000
/** From then on, how many calls pass unchecked for each value that is compared. */
const CALLS_PER_VALUE = 16

/** Each object as its first actor got it. Simulated threads share their objects, so they share this, too. */
const firstSeen = new WeakMap<object, { readonly actor: string; readonly part: StatePart }>()

interface Findings {
  checks: number
  /** True once a copy has been needed. Each further state then gets one. */
  needsCopies: boolean
  /** The shared parts that are compared after calls. Undefined until the handlers do that. */
  watched: readonly StatePart[] | undefined
}

export class FirstStates {
  readonly #core: GroupThread
  readonly #findings = new WeakMap<LoadedBehavior, Findings>()

  constructor(core: GroupThread) {
    this.#core = core
  }

  /** Checks the state that the user's code has just made, and may replace it. It sets `statesUntilCheck`. */
  check(cell: Cell): void {
    const loaded = cell.loaded!
    loaded.statesUntilCheck = STATES_PER_SAMPLE
    if (traitsOf(loaded.protocol)?.internal === true) return
    const findings = this.#findings.get(loaded) ?? { checks: 0, needsCopies: false, watched: undefined }
    this.#findings.set(loaded, findings)
    const { parts, isPlain } = partsOf(cell.state, object => isOwnRef(object, cell))
    const shared = sharedAmong(parts, cell.extra?.as?.id ?? cell.address.id)
    const isReported = this.#reportChange(cell, shared)
    if (isPlain) {
      cell.state = this.#core.copyFor(cell.state, cell)
      findings.needsCopies ||= shared.length > 0
    } else if (shared.length > 0 && !isReported) {
      if (findings.watched === undefined) this.#watch(cell, findings)
      findings.watched = shared
    }
    if (++findings.checks < UNSAMPLED_STATES || findings.needsCopies) loaded.statesUntilCheck = 0
  }

  /** Makes the handlers of the cell's behavior compare the shared parts when they have ended. */
  #watch(cell: Cell, findings: Findings): void {
    let callsToSkip = -UNSAMPLED_VALUES * CALLS_PER_VALUE
    const compare = (): void => {
      for (const { values } of findings.watched!) callsToSkip += (1 + values.length) * CALLS_PER_VALUE
      if (this.#reportChange(cell, findings.watched!)) callsToSkip = Infinity
    }
    const watching =
      (handler: Handler): Handler =>
      (ctx, ...args) => {
        const result = handler(ctx, ...args)
        if (callsToSkip > 0) callsToSkip--
        else if (result instanceof Promise) result.then(compare, compare)
        else compare()
        return result
      }
    const { methods } = cell.loaded!
    methods.forEach((method, id) => (methods[id] = method && { ...method, handler: watching(method.handler) }))
  }

  #reportChange(cell: Cell, shared: readonly StatePart[]): boolean {
    const changed = shared.find(hasChanged)
    if (changed === undefined) return false
    const name = cell.extra?.as?.group.name ?? cell.loaded!.behavior.name
    const problem = `several actors of '${name}' were given the same object as ${changed.path}, and it has been changed`
    const advice = 'Make it inside state(), or copy it with structuredClone: a spread copies only the top level'
    this.#core.stateChecks.warnOnce(cell, `${problem}, so they may see each other's data. ${advice}`)
    return true
  }
}

/** True for a ref that the actor has got with its init. */
function isOwnRef(object: object, cell: Cell): boolean {
  if (object instanceof KeyedRefs) return object.group.core === cell.core
  return object instanceof ActorRef && object.owner === cell && object.limits === undefined
}

/** Records the parts that are new. Returns those that another actor got first, as they were then. */
function sharedAmong(parts: readonly StatePart[], actor: string): StatePart[] {
  const shared: StatePart[] = []
  for (const part of parts) {
    const first = firstSeen.get(part.object)
    if (first === undefined) firstSeen.set(part.object, { actor, part })
    else if (first.actor !== actor) shared.push({ ...first.part, path: part.path })
  }
  return shared
}
