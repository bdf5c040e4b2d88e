// Lists who waits for what on a thread: each goroutine, and each turn that is open.
//
// Invariant: the list is gathered on demand from records that the core keeps anyway, so it costs a message nothing.
import type { Address } from '../actors/address.ts'
import { Ask, type From } from '../actors/ask.ts'
import { source } from '../behaviors/definition.ts'
import { Selection } from '../channels/select.ts'
import { Wait } from '../channels/waiter.ts'
import { TimerNode } from '../timers.ts'
import type { Cell } from '../turns/cell.ts'
import { openTurns } from '../turns/turns.ts'
import type { WaitNode } from '../turns/waits.ts'
import type { Core } from './core.ts'

/** A goroutine, or an open turn of an actor. */
export interface Waiting {
  readonly cell: Cell
  /** The handler or hook. A goroutine's is `body`. */
  readonly method: string
  /** What the actor waits for, such as `room in a channel`. Empty if it awaits a promise that Troupe does not know. */
  readonly waitsFor: readonly string[]
}

type NameOf = (actor: Address) => string

const MAX_LISTED_WAITS = 4

export function listWaiting(core: Core, nameOf: NameOf): Waiting[] {
  const asks = asksBySender(core)
  return [...core.directory].flatMap(cell => {
    const turns = openTurns(cell)
    // The anchor of a `goAll` only stands for its starter's wait.
    if (turns.length === 0 || cell.loaded!.behavior[source].url === 'troupe:goAll') return []
    const waitsFor = [
      ...Array.from(cell.extra?.waits ?? [], describeWait),
      ...(asks.get(cell.address.id) ?? []).map(
        ({ via, target, method }) => `the reply of ${via?.id ?? nameOf(target)} to ${method}`,
      ),
      ...(core.offloads.has(cell) ? ['a run'] : []),
    ]
    return turns.map(({ method }) => ({ cell, method: method.name, waitsFor }))
  })
}

/** Returns one line for each group of equal waiters, as in Go's dumps. */
export function describeWaiting(waiters: readonly Waiting[], nameOf: NameOf): string[] {
  const lineOf = (name: string, { cell, method, waitsFor }: Waiting): string =>
    `${cell.extra?.run === undefined ? `${name}, in ${method},` : `goroutine ${name}`} for ${describeWaits(waitsFor)}`
  const groups = Map.groupBy(waiters, waiter => lineOf(waiter.cell.address.protocol.name, waiter))
  return Array.from(groups, ([line, [first, ...others]]) =>
    others.length > 0 ? `${others.length + 1} × ${line}` : lineOf(nameOf(first!.cell.address), first!),
  )
}

export function describeWaits(waitsFor: readonly string[]): string {
  const distinct = [...new Set(waitsFor)]
  if (distinct.length === 0) return 'a promise of its own'
  return [...distinct.slice(0, MAX_LISTED_WAITS), ...(distinct.length > MAX_LISTED_WAITS ? ['…'] : [])].join(', ')
}

function describeWait(wait: WaitNode): string {
  if (wait instanceof Wait) return wait.sends ? 'room in a channel' : 'a value from a channel'
  if (wait instanceof Selection) return 'a select'
  return wait instanceof TimerNode ? 'the end of a sleep' : 'its goroutines'
}

/** An ask of an actor on this thread may be in no table. Only that actor's mailbox or turn has it then. */
function asksBySender(core: Core): Map<string | undefined, Ask[]> {
  const asks = new Set<Ask>(core.asks)
  const collect = (_argument: unknown, from: From): boolean => {
    if (from instanceof Ask && !from.settled) asks.add(from)
    return false
  }
  for (const cell of core.directory) {
    cell.mailbox?.some(collect)
    for (const turn of openTurns(cell)) collect(undefined, turn.from)
  }
  return Map.groupBy(asks, ({ sender }) => sender?.id)
}
