// Views and the log go on through another node. An action does not.
import { expect, test } from 'vitest'
import { InspectError, type Inspector } from '../inspect/api.ts'
import type { RunningDashboard } from '../dashboard/running.ts'
import { withFailover } from './failover.ts'

const DASHBOARDS = ['a', 'b', 'c'].map(system => ({ system }) as RunningDashboard)
const LINES: Record<string, string[]> = { a: ['one'], b: ['one', 'two'], c: ['one', 'two', 'three'] }

/** Only the node `alive` answers. The others fail with `code`, their log after its recent lines. */
function clusterWith(alive: string, code: InspectError['code'] = 'unreachable'): [Inspector, asked: string[]] {
  const asked: string[] = []
  const connect = ({ system }: RunningDashboard): unknown => {
    const answer = async (): Promise<string> => {
      asked.push(system)
      if (system !== alive) throw new InspectError(code, `${system} has failed`)
      return system
    }
    async function* logs(): AsyncGenerator<object> {
      yield* LINES[system]!.map(text => ({ text }))
      await answer()
    }
    return { view: answer, act: answer, logs }
  }
  return [
    withFailover(
      DASHBOARDS[0]!,
      () => DASHBOARDS,
      connect as () => Inspector,
      async () => true,
    ),
    asked,
  ]
}

test('a view finds a node that answers, and later requests stay with it', async () => {
  const [inspector, asked] = clusterWith('c')
  await inspector.view('nodes')
  await inspector.act('drain', { node: 'b' })
  expect(asked).toEqual(['a', 'b', 'c', 'c'])
})

test('a view fails once it has tried all nodes, or at once if a node refuses it', async () => {
  await expect(clusterWith('none')[0].view('nodes')).rejects.toThrow('c has failed')
  await expect(clusterWith('c', 'bad-request')[0].view('nodes')).rejects.toThrow('a has failed')
})

test('an action is not sent again', async () => {
  await expect(clusterWith('c')[0].act('drain', { node: 'b' })).rejects.toThrow('a has failed')
})

test('a frozen node is passed over for the next one that allows as much, also by an action', async () => {
  const all = DASHBOARDS.map(one => ({ ...one, allowsActions: one.system !== 'b' }))
  const connect = ({ system }: RunningDashboard): unknown => ({ act: async () => system })
  const answers = async ({ system }: RunningDashboard): Promise<boolean> => system !== 'a'
  const inspector = withFailover(all[0]!, () => all, connect as () => Inspector, answers)
  expect(await inspector.act('drain', { node: 'b' })).toBe('c')
})

test('the log repeats no line', async () => {
  expect(await Array.fromAsync(clusterWith('c')[0].logs(), ({ text }) => text)).toEqual(['one', 'two', 'three'])
})
