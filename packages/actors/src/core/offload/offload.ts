// The definition of a function for `run`, which any thread can look up. The public `offload()` creates definitions.
//
// Invariants:
// - Like a behavior, a function is identified by its module URL and name.
// - The registry holds only definitions, never the state of a system.
// - Two functions with the same name in one module are ambiguous, so neither can run.
import { checkWaitOptions, type WaitOptions } from '../channels/wait-options.ts'
import { claimName, moduleUrl } from '../behaviors/evaluations.ts'
import type { Module } from '../behaviors/module-url.ts'
import { InvalidCall, describeValue } from '../errors.ts'

export type Work = (...args: unknown[]) => unknown

export class OffloadValue {
  readonly name: string
  readonly url: string
  /** The deadline and the signal of each run of this value. */
  readonly options: WaitOptions | undefined
  readonly #work: Work

  constructor(url: string, name: string, work: Work, options?: WaitOptions) {
    this.options = options
    this.url = url
    this.name = name
    this.#work = work
  }
  with(options: WaitOptions): OffloadValue {
    checkWaitOptions(`${this.name}.with`, options)
    return new OffloadValue(this.url, this.name, this.#work, { ...this.options, ...options })
  }
  get work(): Work {
    return this.#work
  }
}

/** By URL and name. A thread looks its function up for each job, and a joined key would cost more than a small job. */
const defined = new Map<string, Map<string, OffloadValue>>()
const clashes = new Set<string>()

/** Returns an offloaded function's key in `clashes`. It is unambiguous because a URL contains no space. */
const keyOf = (url: string, name: string): string => `${url} ${name}`

export function defineOffload(meta: Module, name: string, work: Work): OffloadValue {
  const url = moduleUrl(meta)
  const key = keyOf(url, name)
  if (claimName(meta, 'offload', name)) clashes.delete(key)
  else clashes.add(key)
  const value = new OffloadValue(url, name, work)
  defined.set(url, (defined.get(url) ?? new Map<string, OffloadValue>()).set(name, value))
  return value
}

/**
 * Returns the function that the module `url` has declared with `offload()` under `name` on this thread, if any. Throws
 * if it is declared twice.
 */
export function definedOffload({
  url,
  name,
}: {
  readonly url: string
  readonly name: string
}): OffloadValue | undefined {
  if (clashes.size > 0 && clashes.has(keyOf(url, name))) {
    throw new InvalidCall(
      `${url} gives offload() the name '${name}' twice; give each a name of its own, at module level`,
    )
  }
  return defined.get(url)?.get(name)
}

/** Validates the function passed to `run`. Throws InvalidCall if it was not made by `offload()`, or is ambiguous. */
export function checkedOffload(value: unknown): OffloadValue {
  if (!(value instanceof OffloadValue)) {
    throw new InvalidCall(
      `run: ${describeValue(value)} was not made by offload(); declare the function at module level: export const work = offload(import.meta, 'work', …)`,
    )
  }
  if (clashes.size > 0) definedOffload(value)
  return value
}
