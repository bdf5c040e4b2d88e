// The table in docs/actors/moving.md says what happens, and each member of `ctx` that can begin work has a row.
import { readFileSync } from 'node:fs'
import { type Context, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { DUE_MS } from './others.ts'
import { judge } from './play.ts'
import type { Host, RowName } from './rows.ts'
import { type Disturbance, playSimulated, undisturbed } from './simulated.ts'

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

const LEAVES_NOTHING = undefined
const ROW_OF_MEMBER: Record<keyof Context, RowName | undefined> = {
  state: 'nothing',
  self: 'call back to ctx.self',
  sender: 'call back to ctx.sender',
  signal: 'piped work with ctx.signal',
  group: 'stored tell',
  watch: 'watch',
  unwatch: 'watch',
  after: 'after',
  every: 'every',
  cancel: 'after',
  pipe: 'piped promise',
  later: 'later',
  forward: 'forward',
  now: 'piped work that uses ctx',
  elapsed: 'elapsed',
  spawn: 'child with a timer',
  lookup: 'named child with state',
  channel: 'own channel with a value',
  go: 'goroutine',
  goAll: 'goroutine, result piped',
  produce: 'goroutine',
  run: 'piped run',
  shield: LEAVES_NOTHING,
  caller: LEAVES_NOTHING,
  key: LEAVES_NOTHING,
  log: LEAVES_NOTHING,
  random: LEAVES_NOTHING,
  moveTo: LEAVES_NOTHING,
  stop: LEAVES_NOTHING,
}

function membersOf(file: string, name: string): string[] {
  const [body] = new RegExp(`^export interface ${name}\\b.*?^}`, 'ms').exec(read(`packages/actors/src/api/${file}`))!
  return Array.from(body.matchAll(/^ {2}(?:readonly )?(\w+)/gm), ([, member]) => member!)
}

test('each member of ctx has a row, or leaves nothing under way', () => {
  const members = [...membersOf('behavior.ts', 'Context'), ...membersOf('scope.ts', 'Scope')]
  expect(new Set(members)).toEqual(new Set(Object.keys(ROW_OF_MEMBER)))
})

const ROWS_OF_LINE: Record<string, RowName[]> = {
  // test/kept-values has the lock.
  'timer, subscription, `later`, channel, lock in the state': [
    'after',
    'every',
    'subscription',
    'later',
    'own channel with a value',
  ],
  'watch, child': ['watch', 'named child with state'],
  'piped promise': ['piped promise'],
  '`run`, channel wait, other lock, piped use of `ctx`': [
    'piped run',
    'piped receive',
    'held lock',
    'piped work with ctx.signal',
    'piped work that uses ctx',
  ],
  'unnamed goroutine': ['goroutine', 'goroutine, result piped', 'streamed reply'],
}
const ORDERS: Record<string, (deadline: number) => Disturbance> = {
  move: deadline => ({ act: ({ subject }) => subject.with({ deadline }).move(thread(2)) }),
  leave: deadline => ({ hasNodes: true, act: stage => stage.leave(stage.home, deadline) }),
  upgrade: deadline => ({
    upgrades: true,
    act: ({ system, next }) => system.upgrade(next, { deadline, goroutines: 100 }),
  }),
}
/** By the verdicts with a deadline that the work outlasts, and with one whose half is just enough. */
const WORDS: Record<string, string> = {
  'same, same': 'goes on',
  'reported, same': 'waits, then cut',
  same: 'goes on',
  reported: 'cut',
}

async function observe(row: RowName, column: string): Promise<string> {
  const host: Host = column === 'idle' ? 'sharded' : 'plain'
  const verdicts: string[] = []
  for (const disturbance of column === 'idle' ? [{ idle: 2_000 }] : [DUE_MS / 2, 2 * DUE_MS].map(ORDERS[column]!)) {
    const run = await playSimulated([row], host, disturbance)
    const verdict = judge(run, await undisturbed([row], host))
    verdicts.push(verdict === 'same' && run.reports.length > 0 ? `false alarm: ${run.reports[0]}` : verdict)
  }
  return WORDS[verdicts.join(', ')] ?? verdicts.join(', ')
}

const [table] = /^\| work \|.*?(?=\n\n)/ms.exec(read('docs/actors/moving.md'))!
const [header, , ...lines] = table.split('\n').map(line => line.slice(2, -2).split(' | '))

test('the manual has a line for each kind of work', () => {
  expect(lines.map(([work]) => work)).toEqual(Object.keys(ROWS_OF_LINE))
})

test.for(lines)('the manual is right about %s', async ([work, ...documented]) => {
  for (const row of ROWS_OF_LINE[work!]!) {
    const observed: string[] = []
    for (const column of header!.slice(1)) observed.push(await observe(row, column))
    expect.soft(observed, row).toEqual(documented)
  }
})

test('the comparison notices a silent difference, and a lost state', async () => {
  const verdictOf = async (act: NonNullable<Disturbance['act']>): Promise<string> =>
    judge(await playSimulated(['after'], 'plain', { act }), await undisturbed(['after'], 'plain'))
  expect(await verdictOf(({ subject }, props) => subject.ask.run('cancel', props))).toBe('silent')
  expect(await verdictOf(stage => stage.loseThread())).toBe('state lost')
})
