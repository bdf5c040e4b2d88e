// Lists the actors that a drain or a leave has not moved, and those whose state ends with the node.
//
// Invariants:
// - In a leave, an actor never moves after it was listed.
// - The list includes what ends with such an actor: its descendants on any node, and the idle keys of a shard.
import type { Address } from '../actors/address.ts'
import { nameWithKey } from '../actors/display-names.ts'
import { identify } from '../actors/keys.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { isLostToDeadline, LATE, type Left, MAY_HAVE_ACTORS } from '../closing/unmoved-actors.ts'
import type { ActorId } from '../errors.ts'
import { childrenOf } from '../supervision/started-goroutines.ts'
import { roleOf } from '../supervision/work-rules.ts'
import { withTimeout } from '../timeout.ts'
import type { Cell } from '../turns/cell.ts'
import { keepsStateInMemory, lostDependents } from './lost-dependents.ts'
import type { ClusterThread } from './thread.ts'

/** Why an actor stays when all other nodes have left, or are leaving too. */
export const NO_OTHER_NODE = 'no other node is up'
/** How long the list waits for other nodes: to confirm the last moves, and again to name descendants. */
const ANSWER_TIMEOUT_MS = 500
const CONFIRMATION_POLL_MS = 5
const LISTED_ROLES = new Set(['actor', 'goroutine'])

/** Why a drain has given an actor up. The later drains of a leave may have no time to find that out again. */
export const refusalOf = new WeakMap<Cell, string>()

/** Lists the actors of this thread. `isFinal`: they are about to stop. */
export async function leftBehind(core: ClusterThread, isFinal: boolean): Promise<Left[]> {
  const { directory, handoffs, platform, nodes } = core
  const here = (): Cell[] => [...directory].filter(cell => LISTED_ROLES.has(roleOf(cell)))
  const otherwise = nodes.hosting.every(({ state }) => state === 'leaving') ? NO_OTHER_NODE : LATE
  const why = (cell: Cell): string => reasonOf(cell) ?? otherwise
  if (!isFinal) return here().map(cell => ({ ...identify(cell.address, cell), why: why(cell) }))
  // An actor with a stop record refuses moves, which its shard may still ask for.
  for (const cell of here()) cell.ensureExtra().ensureStop()
  const until = platform.now() + ANSWER_TIMEOUT_MS
  while (handoffs.departures.leaving.length > 0 && platform.now() < until) await core.sleep(CONFIRMATION_POLL_MS)
  const cells = here().concat(handoffs.departures.leaving)
  const own = cells.flatMap(cell => describeEnd(cell, why(cell)))
  const below = cells.flatMap(cell => {
    if (cell.extra?.remoteChildren === undefined) return []
    const away = [...cell.extra.remoteChildren.values()].filter(child => !directory.at(core.routes.of(child)))
    const reason = `its ancestor ${nameWithKey(identify(cell.address, cell))} could not move: ${why(cell)}`
    return away.map(child => askForTree(core, child, reason))
  })
  return own.concat((await Promise.all([...below, lostDependents(core, ANSWER_TIMEOUT_MS)])).flat())
}

function reasonOf(cell: Cell): string | undefined {
  const run = cell.extra?.run
  if (run === undefined) return refusalOf.get(cell)
  if (!run.isAskedToEnd) return 'a goroutine stays on its thread'
  const sequel = run.successor === undefined ? '' : '; its actor has moved, and unfinished work starts again there'
  return `the goroutine was asked to end, and is still at work${sequel}`
}

function describeEnd(cell: Cell, why: string): Left[] {
  const { address, state } = cell
  const isLost = keepsStateInMemory(cell)
  const entries: Left[] = [Object.assign(identify(address, cell), isLost ? { why, lost: true as const } : { why })]
  const idleKeys = typeof state === 'object' ? traitsOf(address.protocol)?.idleKeys?.(state as never) : undefined
  for (const key of idleKeys ?? []) entries.push({ actor: address.id, key, why, lost: true })
  return entries
}

/** Lists an actor and its descendants, as far as they lose their state with an ancestor. */
export async function lostTree(core: ClusterThread, cell: Cell | undefined, why: string): Promise<Left[]> {
  if (cell === undefined) return []
  await Promise.resolve() // a tree may be deeper than the stack
  const below = await Promise.all((cell.extra ? childrenOf(cell) : []).map(child => askForTree(core, child, why)))
  return describeEnd(cell, why)
    .filter(({ lost }) => lost)
    .concat(below.flat())
}
/** If the actor's node is too old or too slow to answer, only the actor itself is known. */
async function askForTree(core: ClusterThread, address: Address, why: string): Promise<Left[]> {
  const tree = await withTimeout(core, ANSWER_TIMEOUT_MS, core.calls.lostTree(address, why))
  return tree ?? [{ ...identify(address), why, lost: true }]
}

/** A thread's list on its way to the main thread. It is made after the deadline, and JSON is quickest for so much text. */
export function encodeList(list: readonly Left[]): string {
  const reasons = new Map<string, number>()
  const rows = list.map(({ actor, key, why, lost }): Row => {
    if (!reasons.has(why)) reasons.set(why, reasons.size)
    return [actor, key ?? null, reasons.get(why)!, lost === true]
  })
  return JSON.stringify([[...reasons.keys()], rows])
}
export function decodeList(text: string): Left[] {
  const [reasons, rows] = JSON.parse(text) as [string[], Row[]]
  return rows.map(([actor, key, reason, lost]) => {
    const entry = key === null ? { actor, why: reasons[reason]! } : { actor, key, why: reasons[reason]! }
    return lost ? Object.assign(entry, { lost }) : entry
  })
}
type Row = [actor: ActorId, key: string | null, reason: number, lost: boolean]

/** Joins the lists of all threads. A child may be in that of its own thread, and in that of its parent's. */
export function joinLists(lists: readonly Left[][]): Left[] {
  const joined = new Map<string, Left>()
  for (const one of lists.flat()) {
    // The idle keys of a shard follow its own entry, and have its id.
    const earlier = joined.get(one.actor)
    joined.set(earlier === undefined || earlier.key === one.key ? one.actor : `${one.actor} ${one.key}`, one)
  }
  return [...joined.values()]
}

/** Logs one line for all losses. The actors of the last node, or of nodes that stop together, are meant to end. */
export function logLosses(core: ClusterThread, left: readonly Left[]): void {
  const lost = left.filter(one => one.lost)
  const example = lost.find(isLostToDeadline) ?? lost.find(({ why }) => !why.endsWith(NO_OTHER_NODE))
  const parts = left.filter(({ why }) => why.endsWith(MAY_HAVE_ACTORS)).map(({ actor, why }) => `${actor}: ${why}`)
  if (example !== undefined) {
    const count =
      lost.length === 1
        ? '1 actor could not move, and has lost its state:'
        : `${lost.length} actors could not move, and have lost their state, such as`
    parts.unshift(`${count} ${nameWithKey(example)} (${example.why})`)
  }
  const level = left.some(isLostToDeadline) ? 'error' : 'warn'
  if (level === 'error') parts.push('raise the deadline')
  if (parts.length > 0) core.emit('log', { actor: 'shutdown', level, text: parts.join('; '), data: undefined })
}
