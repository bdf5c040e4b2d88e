// The default of `ref.stop()`: an actor and its descendants handle their messages before any of them stops.
//
// Invariants:
// - The earlier messages are handled from the top of the tree down, so a child's include what its parent has passed on.
// - The whole tree serves until it is quiet, or the time for caused messages is over. So a parent gets its children's
//   last results, and can answer them.
// - A tree that has nothing to do stops in the same step.
import type { Cell } from '../turns/cell.ts'
import { countStartedTurns, isBusy, MailboxDrain } from '../turns/queues/owed-messages.ts'
import { openTurns } from '../turns/turn.ts'
import { withTimeout } from '../timeout.ts'
import { threadOf } from './thread.ts'

/** Without a deadline, a stop or close waits this long for progress of messages, workflow steps or the store. */
export const STALL_TIMEOUT_MS = 10_000
/** How long a stop waits for messages that earlier messages have caused, as actors may tell each other for ever. */
export const FOLLOW_UP_MESSAGES_WAIT_MS = 5_000

/** What `ref.stop()` awaits at an actor and each descendant: that its queued messages are handled, or it is idle. */
export type TreeDrainCondition = 'handled' | 'idle'

/** Lists an actor and its local descendants, parents first. It is iterative, as a tree may be deeper than the stack. */
export function actorAndDescendants(top: Cell): Cell[] {
  const tree: Cell[] = []
  for (const left = [top]; left.length > 0;) {
    const cell = left.pop()!
    tree.push(cell)
    for (let child = cell.extra?.firstChild; child !== undefined; child = child.olderSibling) left.push(child)
  }
  return tree
}

/** True if the actor or one of its descendants may have messages or turns that a stop must wait for. */
export function mayActorOrDescendantsBeBusy(top: Cell): boolean {
  const mayHaveWork = (cell: Cell): boolean => isBusy(cell) || Boolean(cell.extra?.remoteChildren?.size)
  if (top.extra?.run !== undefined) return false
  return top.extra?.firstChild === undefined ? mayHaveWork(top) : actorAndDescendants(top).some(mayHaveWork)
}

/** Resolves when an actor and its descendants have handled their messages, and the messages that those cause. */
export async function drainActorTree(top: Cell): Promise<void> {
  let turns = await awaitActorTree(top, 'handled')
  let isLate = false
  const settle = async (): Promise<void> => {
    // A message may reach an actor that was idle, so the tree is drained only after a pass without any turn.
    for (let before = -1; turns !== before && !isLate; turns = await awaitActorTree(top, 'idle')) before = turns
  }
  await withTimeout(top.core, FOLLOW_UP_MESSAGES_WAIT_MS, settle())
  isLate = true
}

/** Waits for an actor and its descendants, level by level. Resolves with the number of turns that they have started. */
export async function awaitActorTree(top: Cell, wait: TreeDrainCondition): Promise<number> {
  const { calls } = threadOf(top)
  const away: Promise<number>[] = []
  let turns = 0
  for (let level = [top]; level.length > 0; level = level.flatMap(({ extra }) => extra!.children())) {
    const owed = level.map(cell => [cell, MailboxDrain.of(cell)] as const).filter(([cell]) => isBusy(cell))
    await Promise.all(
      owed.map(([cell, one]) => (wait === 'idle' ? one.waitUntilIdle() : waitUntilHandledOrStalled(cell, one))),
    )
    turns += countStartedTurns(level)
    for (const cell of level) {
      if (cell.status === 'moved') away.push(calls.awaitActorTree(cell.address, wait))
      else for (const child of cell.extra!.remoteChildren?.values() ?? []) away.push(calls.awaitActorTree(child, wait))
    }
  }
  return (await Promise.all(away)).reduce((sum, count) => sum + count, turns)
}

/**
 * Waits until an actor has handled its messages, or makes no progress. A running turn counts as progress: it has its
 * own limit.
 */
async function waitUntilHandledOrStalled(cell: Cell, owed: MailboxDrain): Promise<void> {
  const handled = owed.waitUntilHandled().then(() => true)
  for (let before = -1; before !== owed.progress || openTurns(cell).length > 0;) {
    // A running turn counts as progress, and so does its end: after a timeout, the actor needs a moment to restart.
    before = openTurns(cell).length > 0 ? -1 : owed.progress
    if (await withTimeout(cell.core, STALL_TIMEOUT_MS, handled)) return
  }
}
