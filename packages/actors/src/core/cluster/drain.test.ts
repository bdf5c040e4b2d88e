// Where the actors of a node go that leaves, while others run older and newer code.
import { expect, test } from 'vitest'
import { source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { Drain } from './drain.ts'
import { leftBehind } from './left-behind.ts'
import { MoveFailed } from '../errors.ts'
import { ThreadPhase } from '../thread-phase.ts'
import type { ClusterThread } from './thread.ts'

/** Empties a node with one actor, of version 1; gives where it was to go, and how that ended. */
async function emptied(others: Record<string, string>, takes: string): Promise<unknown[]> {
  const loaded = { behavior: { version: 1, [source]: { url: '', name: 'thing' } }, protocol: { name: 'thing' } }
  const address = { id: 'thing#1', protocol: loaded.protocol }
  const closeStages = { recalls: { isOnCall: () => false } }
  const cell = { status: 'running', loaded, address, core: { closeStages } } as unknown as Cell
  let notify: (cell: Cell, isHere: boolean) => void
  const observe = (observer: typeof notify) => ((notify = observer), () => {})
  const directory = Object.assign(new Set([cell]), { observe })
  const asked: string[] = []
  const request = async (_: Cell, to: string): Promise<void> => {
    asked.push(to)
    if (to !== takes) throw new MoveFailed('behavior', `not on ${to}`)
    directory.delete(cell)
    notify(cell, false)
    core.handoffs.departures.movedOffNode++
  }
  const core = {
    directory,
    phase: new ThreadPhase(),
    nodes: {
      hosting: Object.entries(others).map(([name, known]) => ({ id: `${name}~1`, state: 'up', behaviors: [known] })),
      threadOf: (name: string) => name,
    },
    handoffs: { departures: { leaving: [], movedOffNode: 0, request }, arrivals: { size: 0 } },
    platform: { thread: 0, now: () => 0 },
    others: () => [],
    peers: { hasLost: () => false },
    threadIds: { node: (name: string) => `${name}~1` },
    work: new Set(),
    asks: [],
    channels: { entries: [] },
    later: (ms: number, run: () => void) => clearTimeout.bind(undefined, setTimeout(run, ms)),
    sleep: async () => {},
  } as unknown as ClusterThread
  const [moved] = await new Drain(core, { until: 1_000, cutAt: 500, lastCall: 900, stage: 'drain' }).run()
  return [asked, moved, await leftBehind(core, false)]
}

test('an actor goes where its own version is', async () => {
  expect(await emptied({ b: 'thing@2', c: 'thing@1', d: 'other@1' }, 'c')).toEqual([['c'], 1, []])
})

test('it is offered to all who have its behavior before it is given up', async () => {
  expect(await emptied({ b: 'thing@3', c: 'thing@2', d: 'thing@1' }, 'b')).toEqual([['d', 'c', 'b'], 1, []])
  const left = [{ actor: 'thing#1', why: 'not on c; not on b' }]
  expect(await emptied({ b: 'thing@1', c: 'thing@2' }, 'nobody')).toEqual([['b', 'c', 'b'], 0, left])
})
