// Lists who waits for what on a thread: each goroutine, and each turn that is open.
//
// Invariant: the list is gathered on demand from records that the core keeps anyway, so it costs a message nothing.
import type { Address } from '../actors/address.ts'
import { Ask, type From } from '../actors/ask.ts'
import { grantsLeases } from '../behaviors/traits.ts'
import { Selection } from '../channels/select/select.ts'
import { Wait } from '../channels/waiter.ts'
import { AskCycle } from '../errors.ts'
import { isAnchor } from '../goroutines/group.ts'
import type { Cell } from '../turns/cell.ts'
import { openTurns } from '../turns/turn.ts'
import type { WaitNode } from '../turns/cancellation/waits.ts'
import type { ChannelThread } from '../channels/thread.ts'
import { isGroupProxy, isSettled } from '../groups/groups.ts'
import type { CancelScope } from '../turns/cancellation/cancel-scope.ts'
import { TaskWait } from '../goroutines/task-wait.ts'

/** A goroutine, or an open turn of an actor. */
export interface Waiting {
  readonly cell: Cell
  /** The handler or hook. A goroutine's is `body`. `*` stands for the waits whose turn is not known. */
  readonly method: string
  /** What the actor waits for, such as `room in a channel`. Empty if it awaits a promise that Troupe does not know. */
  readonly waitsFor: readonly string[]
  /** Its sends and receives that wait, the cases of a select included. */
  readonly operations: readonly Wait[]
  /** When the wait began, to about a second. Undefined if that is not known. */
  readonly since: number | undefined
}

type NameOf = (actor: Address) => string

/** One thing that some code waits for. `turn` is a serial number. */
interface Entry {
  readonly text: string
  readonly since: number
  readonly turn: number | undefined
  readonly operations?: readonly Wait[]
}

const MAX_LISTED_WAITS = 4
const UNCERTAIN = 'a promise of its own, or a wait of *'

export function listWaiting(core: ChannelThread, nameOf: NameOf): Waiting[] {
  const asks = asksBySender(core)
  return [...core.directory].flatMap(cell => {
    const turns = openTurns(cell)
    if (turns.length === 0 || isAnchor(cell)) return []
    const scope = cell.extra?.waits
    const entries = entriesOf(scope, asks.get(cell.address.id), nameOf)
    if (cell.extra?.run?.awaitsDescendants) entries.push({ text: 'its goroutines', since: Infinity, turn: undefined })
    if (cell.extra?.run !== undefined) return [{ cell, method: 'body', ...summarize(entries) }]
    const open = new Set<number | undefined>(turns.map(({ serial }) => serial))
    const byTurn = Map.groupBy(entries, ({ turn }) => (open.has(turn) ? turn : undefined))
    const rows = turns.map(({ method, serial }) => ({ cell, method: method.name, ...summarize(byTurn.get(serial)) }))
    if (!byTurn.has(undefined)) return rows
    // After an await, the code of concurrent turns cannot be told apart. Nor can that of a turn and its pipes.
    if (entries.some(({ turn }) => turn === undefined))
      for (const { waitsFor } of rows) if (waitsFor.length === 0) waitsFor.push(UNCERTAIN)
    return [...rows, { cell, method: '*', ...summarize(byTurn.get(undefined)) }]
  })
}

/** What the code that belongs to no actor waits for, such as the main program. */
export function waitsOutsideActors(core: ChannelThread, nameOf: NameOf): Omit<Waiting, 'cell'> {
  return {
    method: '',
    ...summarize(entriesOf(core.channels.waitsOutsideActors, asksBySender(core).get(undefined), nameOf)),
  }
}

/** True if an actor of this thread has a message to handle, or waits for a run or a piped promise. Goroutines do not count. */
export function hasUnfinishedMessages({ directory }: ChannelThread): boolean {
  for (const cell of directory) {
    const { status, mailbox, extra } = cell
    if (extra?.run !== undefined) continue
    if (status !== 'running' || mailbox?.count || openTurns(cell).length > 0) return true
    if (extra?.waits?.has(({ kind }) => kind === 'run') === true) return true
    if (extra?.transactions?.hasWork === true || (isGroupProxy(cell) && !isSettled(cell))) return true
    if (extra?.pipes?.size && !awaitsOnlyChannels([...(extra.waits ?? [])])) return true
  }
  return false
}

/** A piped receive may wait for ever, like an idle actor. Its promise cannot be told from the actor's other pipes. */
function awaitsOnlyChannels(waits: readonly WaitNode[]): boolean {
  return waits.some(wait => operationsOf(wait).length > 0) && !waits.some(({ kind }) => kind === 'group')
}

/** True if any code on this thread waits for a channel. */
export const waitsForChannel = (core: ChannelThread): boolean => channelWaitsOf(core).length > 0

/** Rejects all waiting sends, receives and selects of this thread, once a deadlock shows that none can complete. */
export function rejectDeadlockedWaits(core: ChannelThread, text: string): void {
  for (const wait of channelWaitsOf(core)) wait.abandon(new AskCycle(`deadlock: ${text}`))
}
function channelWaitsOf({ channels, directory }: ChannelThread): WaitNode[] {
  const lists = [channels.waitsOutsideActors, ...Array.from(directory, ({ extra }) => extra?.waits ?? [])]
  return lists.flatMap(waits => [...waits].filter(wait => operationsOf(wait).length > 0))
}

/** True if a goroutine or a turn on this thread awaits a promise that Troupe does not know. */
export function awaitsOwnPromise(core: ChannelThread): boolean {
  return listWaiting(core, ({ id }) => id).some(({ waitsFor }) => waitsFor.length === 0 || waitsFor[0] === UNCERTAIN)
}

function entriesOf(scope: CancelScope | undefined, asks: readonly Ask[] = [], nameOf: NameOf): Entry[] {
  // `asks` also has the requests for locks, and knows their targets.
  const waits = [...(scope ?? [])].filter(({ kind }) => kind !== 'ask' && kind !== 'lock')
  const since = scope?.since ?? Infinity
  return [
    ...waits.map(wait => ({
      text: describeWait(wait, nameOf),
      since,
      turn: wait.turn,
      operations: operationsOf(wait),
    })),
    ...asks.map(ask => ({ text: describeAsk(ask, nameOf), since: ask.startedAt, turn: ask.chain?.turn })),
  ]
}
function summarize(entries: readonly Entry[] = []): Pick<Waiting, 'operations' | 'since'> & { waitsFor: string[] } {
  const since = entries.reduce((earliest, entry) => Math.min(earliest, entry.since), Infinity)
  return {
    waitsFor: entries.map(({ text }) => text),
    operations: entries.flatMap(({ operations = [] }) => operations),
    since: since === Infinity ? undefined : since,
  }
}

/** Returns one line for each group of equal waiters, as in Go's dumps. */
export function describeWaiting(waiters: readonly Waiting[], nameOf: NameOf): string[] {
  const lineOf = (name: string, { cell, method, waitsFor }: Waiting): string =>
    `${cell.extra?.run === undefined ? `${name}, in ${method},` : `goroutine ${name}${localNameOf(cell)}`} for ${describeWaits(waitsFor)}`
  const groups = Map.groupBy(waiters, waiter => lineOf(waiter.cell.address.protocol.name, waiter))
  return Array.from(groups, ([line, [first, ...others]]) =>
    others.length > 0 ? `${others.length + 1} × ${line}` : lineOf(nameOf(first!.cell.address), first!),
  )
}

/** The suffix that shows the `localName` of a supervised goroutine. Empty for anything else. */
export function localNameOf(cell: Cell | undefined): string {
  const name = cell?.extra?.run?.supervised?.name
  return name === undefined ? '' : ` '${name}'`
}

export function describeWaits(waitsFor: readonly string[]): string {
  const distinct = [...new Set(waitsFor)]
  if (distinct.length === 0) return 'a promise of its own'
  return [...distinct.slice(0, MAX_LISTED_WAITS), ...(distinct.length > MAX_LISTED_WAITS ? ['…'] : [])].join(', ')
}

function describeWait(wait: WaitNode, nameOf: NameOf): string {
  if (wait instanceof TaskWait) return `the end of ${nameOf(wait.goroutine)}`
  if (wait instanceof Wait) return wait.sends ? 'room in a channel' : 'a value from a channel'
  if (wait.kind === 'group') return 'its goroutines'
  if (wait.kind === 'run') return 'a run'
  return wait instanceof Selection ? 'a select' : 'the end of a sleep'
}
function operationsOf(wait: WaitNode): readonly Wait[] {
  if (wait instanceof Selection) return wait.operations
  return wait instanceof Wait ? [wait] : []
}
function describeAsk({ via, target, method, sender, chain }: Ask, nameOf: NameOf): string {
  const name = via?.id ?? nameOf(target)
  const isLock = grantsLeases(target.protocol) || (sender === undefined && chain !== undefined)
  return isLock && method === 'acquire' ? `a lock of ${name}` : `the reply of ${name} to ${method}`
}

/** An ask of an actor on this thread may be in no table. Only that actor's mailbox or turn has it then. */
function asksBySender(core: ChannelThread): Map<string | undefined, Ask[]> {
  const asks = new Set<Ask>(core.asks)
  const collect = (_argument: unknown, from: From): boolean => {
    if (from instanceof Ask && !from.settled) asks.add(from)
    return false
  }
  for (const cell of core.directory) {
    cell.mailbox?.some(collect)
    for (const turn of openTurns(cell)) collect(undefined, turn.from)
  }
  // A call to a thread carries the start of a goroutine or of a run, which is listed as such, or is Troupe's own.
  const ofActors = asks.values().filter(({ target }) => target.serial !== 0)
  // A request for a lock has no sender. Its chain of calls begins at the turn that waits.
  return Map.groupBy(ofActors, ({ sender, chain }) => (sender ?? chain?.actor)?.id)
}
