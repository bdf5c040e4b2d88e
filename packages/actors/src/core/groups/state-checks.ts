// Reports two mistakes that would leave a state silently wrong: a readonly handler that changes it, and a state from
// other code that lacks a field.
//
// Invariants:
// - A check only logs, once in each process. It changes no state, fails no turn, and delays no reply.
// - Outside simulations, checks of readonly handlers are sampled, so that their cost does not grow with the state.
import { identify } from '../actors/keys.ts'
import { type BehaviorValue, type Handler, persistence, plainOf } from '../behaviors/definition.ts'
import { isDispatcher } from '../behaviors/dispatcher.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Context } from '../context/context.ts'
import { unshareInitialState } from '../turns/first-states.ts'
import { initialStateFactoryOf } from '../turns/state-copy.ts'
import { scopeOwner } from '../turns/scope-owner.ts'
import type { Cell } from '../turns/cell.ts'
import { fieldsOf, formatPath, missingFields } from '../values/fields.ts'
import type { GroupThread } from './thread.ts'
import { ValueHasher } from '../actors/value-hash.ts'

/** A state with more values is not checked, as that would hold up its thread. */
const MAX_CHECKED_VALUES = 100_000
/** How many values may be hashed for one handler before its calls are sampled. */
const UNSAMPLED_VALUES = 20_000
/** From then on, how many calls pass unchecked for each value that is hashed. */
const CALLS_PER_VALUE = 64

class BoundedHasher extends ValueHasher {
  override hash(value: unknown): number {
    if (this.size > MAX_CHECKED_VALUES) throw new RangeError('the state is too large to be checked')
    return super.hash(value)
  }
}

export class StateChecks {
  readonly #core: GroupThread
  readonly #warnings = new Set<string>()
  /** The names of the behaviors whose fields have been compared. */
  readonly #compared = new Set<string>()

  constructor(core: GroupThread) {
    this.#core = core
  }

  warnOnce(cell: Cell, text: string): void {
    const line = { ...identify(cell.address), level: 'warn', text, data: undefined }
    this.logOnce(line)
  }
  logOnce(line: { readonly text: string }): void {
    if (this.#warnings.has(line.text)) return
    this.#warnings.add(line.text)
    if (this.#core.platform.thread === 0) this.#core.emit('log', line)
    else this.#core.calls.send(0, 'logOnce', [line])
  }

  /**
   * Warns of fields that a state from another node or from older code lacks. They are not filled in, as a handler may
   * have deleted them. Only the first actor of each behavior is checked.
   */
  compareFields(cell: Cell): void {
    const { behavior, protocol } = cell.loaded!
    // `upgrade` and `restore` may spread a constant, as `state()` may.
    if (behavior.upgrade !== undefined || behavior.restore !== undefined) unshareInitialState(cell)
    // With `restore`, the behavior builds its state itself, and `state()` may open something.
    if (behavior.restore !== undefined || this.#compared.has(behavior.name)) return
    this.#compared.add(behavior.name)
    if (traitsOf(protocol)?.internal === true) return
    let fresh: unknown
    try {
      fresh = initialStateFactoryOf(cell)()
    } catch {
      return // The init may be one for older code.
    }
    const missing = missingFields(fieldsOf(fresh), cell.state)?.map(formatPath).join(', ')
    if (missing === undefined) return
    const advice = 'raise version and add it in upgrade(). If a handler deletes it, set it to undefined instead'
    this.warnOnce(
      cell,
      `the restored state of '${behavior.name}' lacks ${missing}. If state() has gained that, ${advice}`,
    )
  }

  /** Returns a readonly handler that also reports if it changes the state, unless the system checks none. */
  readonlyHandler(behavior: BehaviorValue, name: string, handler: Handler): Handler {
    const mode = this.#core.limits.readonlyChecks
    // Skip the check for a persistent actor, which has its own, and for a pool's router, which only forwards the call.
    if (mode === undefined || behavior[persistence] !== undefined || isDispatcher(behavior)) return handler
    // While the handler awaits, an interleaving one may rightly change the state. Those that hosts add do not.
    const isAlone = !Object.entries(behavior.options ?? {}).some(
      ([other, rules]) => rules?.interleave && other[0] !== '~',
    )
    let callsToSkip = -UNSAMPLED_VALUES * CALLS_PER_VALUE

    const hashOf = (cell: Cell): number | undefined => {
      const hasher = new BoundedHasher(this.#core)
      try {
        return hasher.hash(plainOf(behavior, cell.state))
      } catch {
        return undefined
      } finally {
        if (mode === 'sampled') callsToSkip += hasher.size * CALLS_PER_VALUE
      }
    }
    const runChecked = (ctx: Context, args: unknown[]): unknown => {
      const cell = ctx[scopeOwner]()
      const before = hashOf(cell)
      const compare = (): void => {
        if (before === undefined || ctx.isEnded || (hashOf(cell) ?? before) === before) return
        const advice = 'Such a change may be lost: remove readonly, or work on a copy'
        this.warnOnce(cell, `the readonly handler '${name}' of '${behavior.name}' has changed the state. ${advice}`)
      }
      let result: unknown
      try {
        return (result = handler(ctx, ...args))
      } finally {
        if (isAlone && result instanceof Promise) result.then(compare, compare)
        else compare()
      }
    }
    return (ctx, ...args) => {
      if (callsToSkip <= 0) return runChecked(ctx as Context, args)
      callsToSkip--
      return handler(ctx, ...args)
    }
  }
}
