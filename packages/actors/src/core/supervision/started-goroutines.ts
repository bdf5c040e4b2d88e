// Knows which goroutines an actor's `started` hook has begun. They outlive a move, after which that hook runs again,
// and may adopt them (core/context/goroutine-adoption.ts).
//
// Invariants:
// - Each is listed among the actor's `origins`, which move with it, until it ends or the actor moves without it.
// - Each is adopted once in a run of the hook, by a call with equal arguments. A mailbox that somebody has taken counts
//   as an argument, and is never equal. A goroutine that runs on beside a new one of its name gets a warning.
import type { Address } from '../actors/address.ts'
import { layersIn } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import type { WorkOrigin } from '../turns/extra.ts'
import { describeArguments } from './argument-text.ts'
import { threadOf } from './thread.ts'
import { handlesMessage } from './standing-work.ts'

/** How long a goroutine may run beside its successor. It exceeds the time that a stopped one has to clean up. */
const MAX_OVERLAP_MS = 10_000
const LABEL_PREFIX = '~goroutine '
/** The label of a goroutine that the hook may have caused, but has not started itself. It is never adopted. */
const INDIRECT_PREFIX = '~goroutine via '
/** Larger arguments of such a goroutine are not compared, as it may be one of many jobs. */
const MAX_COMPARED_VALUES = 100

/** The latest run of an actor's `started` hook. */
export interface HookRun {
  /** The goroutines of earlier runs that it has not adopted, by label. */
  readonly earlier: Map<string, Address>
  /** How often it has made each call that has channels. */
  readonly counts: Map<string, number>
  /** True if it has read `ctx.signal`, through which it may tell its goroutines to return. */
  usesSignal?: true
}
const hookRuns = new WeakMap<object, HookRun>()

export function hookRunOf(cell: Cell): HookRun {
  const run = hookRuns.get(cell.context!) ?? { earlier: new Map(), counts: new Map() }
  hookRuns.set(cell.context!, run)
  return run
}
/** Returns a test of whether the present run of the hook is still the latest. A later run may get the same context. */
export function watchHookRun(cell: Cell): () => boolean {
  const [context, run] = [cell.context!, hookRunOf(cell)]
  return () => cell.context === context && hookRuns.get(context) === run
}
const labelOf = ({ id }: Address): string => LABEL_PREFIX + id

/** Describes a call that the running hook makes. Calls that differ only in their channels are told apart by their order. */
export function originOfCall(cell: Cell, name: string, args: readonly unknown[]): WorkOrigin {
  const { text, channels } = describeArguments(cell.core, [name, ...args])
  if (text === undefined) return 'started'
  if (channels.length === 0) return `started as ${text}`
  const { counts } = hookRunOf(cell)
  return `started as ${text} ${counts.set(text, (counts.get(text) ?? 0) + 1).get(text)}`
}

export function noteStartedGoroutine(
  cell: Cell,
  goroutine: Address,
  origin: WorkOrigin,
  ended: Promise<unknown>,
  label = labelOf(goroutine),
): void {
  const origins = (cell.ensureExtra().origins ??= new Map())
  const forget = (): void => void origins.delete(label)
  origins.set(label, origin)
  ended.then(forget, forget)
}

/** Records a goroutine that no caller has asked for: one of the hook's goroutines starts it, or the actor's call to itself. */
export function noteIndirectGoroutine(
  by: Cell,
  goroutine: Address,
  args: readonly unknown[],
  ended: Promise<unknown>,
): void {
  const { core, parent, address, current } = by
  const actor = by.extra?.run === undefined ? by : parent && core.directory.at(threadOf(by).routes.of(parent))
  if (actor?.loaded?.behavior.started === undefined) return
  const isIndirect =
    actor === by
      ? current !== undefined && (current.sender?.id === address.id || !handlesMessage(by, current))
      : isStartedGoroutine(actor, address) || actor.extra?.origins?.has(INDIRECT_PREFIX + address.id)
  if (!isIndirect) return
  const { text = goroutine.id } = describeArguments(core, [goroutine.protocol.name, ...args], MAX_COMPARED_VALUES)
  noteStartedGoroutine(actor, goroutine, `started as ${text}`, ended, INDIRECT_PREFIX + goroutine.id)
}

/** Finds a goroutine of an earlier run of the hook that has this origin. `giveBack` is for one that differs after all. */
export function takeEarlierGoroutine(
  cell: Cell,
  origin: WorkOrigin,
): { address: Address; giveBack: () => void } | undefined {
  const { earlier } = hookRunOf(cell)
  const found = earlier.entries().find(([label]) => origin !== 'started' && cell.extra!.origins!.get(label) === origin)
  if (found === undefined) return undefined
  earlier.delete(found[0])
  return { address: found[1], giveBack: () => void earlier.set(...found) }
}

export const hasEarlierGoroutines = (cell: Cell): boolean => hookRunOf(cell).earlier.size > 0

export function noteMailboxInUse(cell: Cell, goroutine: Address): void {
  if (isStartedGoroutine(cell, goroutine)) cell.extra!.origins!.set(labelOf(goroutine), 'started')
}

export function isStartedGoroutine({ extra, core }: Cell, child: Address): boolean {
  return (
    extra?.origins?.has(labelOf(child)) || core.directory.at(child)?.extra?.run?.supervised?.isOfStartedHook === true
  )
}

/** Called before `started` runs again. Offers it the earlier goroutines, and later warns of those that it has doubled. */
export function offerEarlierGoroutines(cell: Cell): void {
  const core = threadOf(cell)
  const origins = cell.extra?.origins
  if (origins === undefined) return
  const earlier = new Map(startedGoroutines(cell).map(goroutine => [labelOf(goroutine), goroutine]))
  const indirect = new Set(
    childrenOf(cell)
      .map(({ id }) => INDIRECT_PREFIX + id)
      .filter(label => origins.has(label)),
  )
  const isEarlier = (label: string): boolean => earlier.has(label) || indirect.has(label)
  for (const label of origins.keys()) if (label.startsWith(LABEL_PREFIX) && !isEarlier(label)) origins.delete(label)
  if (earlier.size + indirect.size === 0) return
  hookRuns.set((cell.context ??= core.contextOf(cell, undefined)), { earlier, counts: new Map() })
  core.later(MAX_OVERLAP_MS, () => {
    if (cell.status !== 'running') return
    const kindOf = (child: Address) =>
      isStartedGoroutine(cell, child) ? child.protocol.name : origins.get(INDIRECT_PREFIX + child.id)
    for (const [kind, all] of Map.groupBy(childrenOf(cell), kindOf)) {
      const old = all.filter(child => isEarlier(labelOf(child)) || isEarlier(INDIRECT_PREFIX + child.id))
      if (kind === undefined || old.length === 0 || old.length === all.length) continue
      const what = `the goroutine '${all[0]!.protocol.name}' of '${layersIn(cell.address.protocol).at(-1)!.name}' runs twice`
      const advice =
        "give it a localName in the options of ctx.go, or do not begin it if the hook's second argument is 'moved'"
      core.stateChecks.warnOnce(cell, `${what}, as started() runs again after a move; ${advice}`)
    }
  })
}

export function startedGoroutines(cell: Cell): Address[] {
  return childrenOf(cell).filter(child => isStartedGoroutine(cell, child))
}
export function childrenOf({ extra }: Cell): Address[] {
  return [...extra!.children().map(({ address }) => address), ...(extra!.remoteChildren?.values() ?? [])]
}
