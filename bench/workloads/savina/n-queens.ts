// All ways to put 12 queens on a board. A master hands boards to 20 workers, which split them down to the fourth row.
// Actors that compute, and could use several cores.
//
// Checked: the number of solutions is the known one.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const SIZE = size(12, 6)
const SOLUTIONS = size(14_200, 4)
const SPLIT = 4
const WORKERS = 20

function isFree(board: number[], row: number, column: number): boolean {
  for (let above = 0; above < row; above++) {
    const apart = board[above]! - column
    if (apart === 0 || apart === row - above || apart === above - row) return false
  }
  return true
}
function search(board: number[], row: number, master: Ref<Master>): void {
  if (row === SIZE) return master.tell.found()
  for (let column = 0; column < SIZE; column++) {
    if (!isFree(board, row, column)) continue
    board[row] = column
    search(board, row + 1, master)
  }
}

interface Master {
  work(board: number[]): void
  found(): void
  finished(): void
}
const worker = behavior(import.meta, {
  name: 'worker',
  state: (master: Ref<Master>) => ({ master }),
  handlers: {
    work({ state: { master } }, board: number[]) {
      const row = board.length
      if (row >= SPLIT) search(board, row, master)
      else for (let at = 0; at < SIZE; at++) if (isFree(board, row, at)) master.tell.work([...board, at])
      master.tell.finished()
    },
  },
})
const master = behavior(import.meta, {
  name: 'master',
  state: () => ({
    workers: [] as Ref<typeof worker>[],
    given: 0,
    finished: 0,
    found: 0,
    done: undefined as Later<number> | undefined,
  }),
  handlers: {
    run(ctx) {
      for (let i = 0; i < WORKERS; i++) ctx.state.workers.push(ctx.spawn(worker, ctx.self))
      ctx.self.tell.work([])
      return (ctx.state.done = ctx.later<number>())
    },
    work: ({ state }, board: number[]) => state.workers[state.given++ % WORKERS]!.tell.work(board),
    found: ({ state }) => void state.found++,
    finished({ state }) {
      if (++state.finished === state.given) state.done!.resolve(state.found)
    },
  },
})

export async function run(system: System): Promise<void> {
  const boss = await system.spawn(master)
  check('solutions', await boss.with(PATIENT).ask.run(), SOLUTIONS)
  await boss.stop()
}
