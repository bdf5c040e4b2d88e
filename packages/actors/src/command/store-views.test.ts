import { expect, test } from 'vitest'
import type { Unanswered } from '../inspect/api.ts'
import type { Invocation } from './command.ts'
import { Output, type Terminal } from './output.ts'
import { keys, runs } from './store-views.ts'

/** Returns what `troupe keys` prints if no store was read. */
async function printed(unanswered: readonly Unanswered[]): Promise<string> {
  let text = ''
  const terminal = { stdout: { write: (more: string) => (text += more) }, stderr: { write: () => true } }
  const inspector = { view: async () => ({ at: 0, store: null, groups: [], shardedGroups: [], unanswered }) }
  const output = new Output(terminal as unknown as Terminal, false)
  await keys.run({ args: [], text: () => undefined, output, inspector: () => inspector } as unknown as Invocation)
  return text
}

test('a store that is down is not reported as absent', async () => {
  expect(await printed([])).toBe('The system has no store.\n')
  expect(await printed([{ node: 'a', thread: 0, why: 'failed', detail: 'the store: it is down' }])).toBe(
    'No store has answered.\n',
  )
})

test('a step that was open when its run ended has taken the time until then', async () => {
  const step = { name: 'approval', kind: 'signal', status: 'waiting', startedAt: 1_000, endedAt: null, error: null }
  const times = { startedAt: 0, endedAt: 3_000, steps: [step], stepCount: 1 }
  const run = { group: 'order', key: '1', status: 'done', reason: null, input: { text: '1' }, result: null, ...times }
  let text = ''
  const output = new Output({ stdout: { write: (more: string) => (text += more) } } as unknown as Terminal, false)
  const inspector = { view: async () => ({ at: 86_400_000, run, unanswered: [] }) }
  await runs.run({
    args: ['order/1'],
    text: () => undefined,
    output,
    inspector: () => inspector,
  } as unknown as Invocation)
  expect(text).toMatch(/approval +signal +waiting +2 s\n/)
})
