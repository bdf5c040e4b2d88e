// Finds the limit that today's code gives a run or a step, and compares it with the one under which that waits.
//
// Invariant: a limit has the numbers of its latest request, unless other code has made that request.
import { perThread } from '../../hosting/per-thread.ts'
import type { Limit } from '../context.ts'
import type { AnyDefinition } from '../definition.ts'
import type { Journal } from '../journal/journal.ts'
import { type Grant, isSameSettings, limiterKey, type Permit, settingsOf } from './limiter-protocol.ts'
import { checkLimit } from '../options.ts'
import type { ResolvedLimit } from '../run-state.ts'
import type { RunStore } from '../run-store.ts'
import type { RunKey } from '../status.ts'

const deployments = perThread(() => new WeakMap<AnyDefinition, number>())

/** Returns the time of the first call for this code on this thread. Each key calls it when it is loaded. */
export function deployedAt({ keyData, definition }: RunStore): number {
  const times = deployments(keyData.thread.scope)
  if (!times.has(definition)) times.set(definition, keyData.now())
  return times.get(definition)!
}

const isSameKey = (a: RunKey, b: RunKey | undefined): boolean => a.group === b?.group && a.key === b.key

export function resolveLimit(limit: Limit, defaultGroup: string, defaultName: string): ResolvedLimit {
  const { name = defaultName, group = defaultGroup, priority } = limit
  return { name, limiter: { group, key: limiterKey(name) }, settings: settingsOf(limit), ...(priority && { priority }) }
}

/** Returns the workflow's limit for a run in `group`. Throws InvalidCall, and whatever the function `limit` throws. */
export function runLimit(
  { name, limit }: AnyDefinition,
  group: string,
  input: () => unknown,
): ResolvedLimit | undefined {
  const given = typeof limit === 'function' ? limit(input()) : limit
  return given === undefined ? undefined : resolveLimit(checkLimit(`${name}: limit`, given), group, name)
}

/** Like `runLimit`, for a stored run. If today's code cannot read its input, the run keeps its limit. */
export function todaysLimit({ definition, keyData, state }: RunStore, input: () => unknown): ResolvedLimit | undefined {
  try {
    return runLimit(definition, keyData.group, input)
  } catch {
    return state.limit
  }
}

/** Applies a limit that the workflow has gained to a run that was stuck, or starts over. */
export function adoptLimit(store: RunStore, { input, open, ended }: Journal): void {
  const { state } = store
  if (state.status !== 'stuck' && open.length + ended.length > 0) return
  const limit = state.limit ?? todaysLimit(store, () => store.copy(input, 'input'))
  if (limit !== undefined) state.limit = limit
}

/** A step that is called like its workflow does not share the workflow's limit by that alone. */
export function stepLimit({ definition, keyData }: RunStore, limit: Limit, step: string): ResolvedLimit {
  const own = definition.limit
  const mayBeUnnamed = typeof own === 'function' || (own !== undefined && own.name === undefined)
  const isTaken = mayBeUnnamed && step === definition.name && limit.group === undefined
  return resolveLimit(limit, keyData.group, isTaken ? `step ${step}` : step)
}

/**
 * Says how `today` differs from the limit under which a permit was requested. `'limiter'`: it has another name, or there
 * is none. `'numbers'`: its limiter goes by those of other code.
 */
export function changeOf(
  store: RunStore,
  permit: Permit,
  { settings, setAt }: Grant,
  today: ResolvedLimit | undefined,
): 'limiter' | 'numbers' | undefined {
  if (!isSameKey(permit.limiter, today?.limiter)) return 'limiter'
  if (settings === undefined || isSameSettings(today!.settings, settings)) return undefined
  return setAt! < deployedAt(store) || !isSameSettings(today!.settings, permit.settings) ? 'numbers' : undefined
}
