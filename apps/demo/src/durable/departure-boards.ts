// Departure boards: plain actors, only in memory, which `pnpm demo cluster` moves while flights are announced on them.
//
// Invariants:
// - A board counts a flight only if it has the next number. So its count is complete only if no move has lost,
//   repeated or reordered a message, or lost the state.
// - The boards count their moves and pauses themselves, from where they find themselves running.
import { behavior, node, type Place, type Ref, type System } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'

export interface BoardFigures {
  inOrder: number
  outOfOrder: number
  movesBetweenThreads: number
  movesBetweenNodes: number
  longestPauseMs: number
}

const BOARDS = 10
/** How many flights a board is sent right before each move, and again during it. */
const FLIGHTS_PER_BURST = 50
/** The first move to a thread waits until that thread has loaded this module, which is slow on a busy machine. */
const DEADLINE_MS = 60_000

const departureBoard = behavior(import.meta, {
  name: 'departure-board',
  state: () => ({
    figures: { inOrder: 0, outOfOrder: 0, movesBetweenThreads: 0, movesBetweenNodes: 0, longestPauseMs: 0 },
    left: { node: '', at: 0 },
  }),
  stopping(ctx) {
    ctx.state.left = { node: environmentOf(ctx).node!, at: ctx.now() }
  },
  started(ctx, why) {
    if (why !== 'moved') return
    const { figures, left } = ctx.state
    if (left.node === environmentOf(ctx).node) figures.movesBetweenThreads++
    else figures.movesBetweenNodes++
    figures.longestPauseMs = Math.max(figures.longestPauseMs, ctx.now() - left.at)
  },
  handlers: {
    announce({ state: { figures } }, number: number) {
      if (number === figures.inOrder) figures.inOrder++
      else figures.outOfOrder++
    },
    figures: (ctx): BoardFigures => ctx.state.figures,
  },
})

/** Sends each board over all threads of these nodes, and returns the figures of all, with the number of messages sent. */
export async function moveBoards(
  system: System,
  nodes: readonly string[],
): Promise<BoardFigures & { boards: number; sent: number }> {
  const places = nodes.flatMap(name => [node(name, 0), node(name, 1)])
  const travel = async (first: number): Promise<BoardFigures & { sent: number }> => {
    const placeAt = (step: number): Place => places[(first + step) % places.length]!
    const spawned = await system.spawn(departureBoard, undefined, { on: placeAt(0) })
    const board: Ref<typeof departureBoard> = spawned.with({ deadline: DEADLINE_MS })
    let sent = 0
    const announce = (): void => {
      for (let n = 0; n < FLIGHTS_PER_BURST; n++) board.tell.announce(sent++)
    }
    for (let step = 1; step <= places.length; step++) {
      announce()
      const moved = board.move(placeAt(step))
      announce()
      await moved
    }
    const figures = await board.ask.figures()
    await board.stop()
    return { ...figures, sent }
  }
  const all = await Promise.all(Array.from({ length: BOARDS }, (_, first) => travel(first)))
  const sum = (figure: keyof (typeof all)[number]): number => all.reduce((total, each) => total + each[figure], 0)
  return {
    boards: BOARDS,
    sent: sum('sent'),
    inOrder: sum('inOrder'),
    outOfOrder: sum('outOfOrder'),
    movesBetweenThreads: sum('movesBetweenThreads'),
    movesBetweenNodes: sum('movesBetweenNodes'),
    longestPauseMs: Math.max(...all.map(each => each.longestPauseMs)),
  }
}
