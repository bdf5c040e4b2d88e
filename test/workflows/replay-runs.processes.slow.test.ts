// `replayRuns` on SQLite and on PostgreSQL, while the system that has the runs is open.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type Ref, type System } from '@troupe/actors'
import { postgres, sqlite, type StoreDescription, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { replayRuns } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasPostgres, PostgresServer, sql } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { forkForTest } from '../harness/processes.ts'

type Ctx = WorkflowContext<{ go: undefined }>
interface Input {
  steps: number
  peer: Ref<{ status(): unknown }>
}

/** More than one page of keys, and more than a report lists. */
const RUNS = 230
let stepsRun = 0

async function deployed(ctx: Ctx, { steps, peer }: Input, name = 'charge'): Promise<void> {
  if (typeof peer.ask.status !== 'function') throw new TypeError('the ref is lost')
  await Promise.all(Array.from({ length: steps }, () => ctx.step(name, () => ++stepsRun)))
  await ctx.receive('go')
}
export const order = workflow(import.meta, {
  name: 'order',
  version: 2,
  run: (ctx: Ctx, input: Input) => deployed(ctx, input),
})
export const ticker = workflow(import.meta, {
  name: 'ticker',
  async run(ctx) {
    for (;;) await ctx.step('tick', () => {})
  },
})
let candidates = 0
const candidate = (run: (ctx: Ctx, input: Input) => Promise<void>, version = 3) =>
  workflow(import.meta, { name: `candidate${++candidates}`, version, run })

const folder = mkdtempSync(join(tmpdir(), 'troupe-replay-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** `open` returns the store as the system uses it, and as the replay does. */
function replayTests(open: () => Promise<[StoreDescription, () => Promise<StoreDescription>]>): void {
  let system: System
  let options: { store: StoreDescription; group: string }
  beforeAll(async () => {
    const [store, forReading] = await open()
    system = await createSystem({ threads: 0, store })
    const orders = await system.spawn(sharded(order))
    const start = async (key: string, steps: number): Promise<void> => {
      const run = orders.at(key).with({ deadline: 60_000 })
      await run.ask.start({ steps, peer: orders.at('other') })
      while ((await run.ask.status()).finished < steps) await sleep(20)
    }
    await Promise.all(Array.from({ length: RUNS }, (_, n) => start(`run ${n}`, 1)))
    await Promise.all([start('fresh', 0), start('long', 1_100), start('ended', 1)])
    await orders.at('ended').ask.signal('go')
    await orders.at('ended').ask.result()
    options = { store: await forReading(), group: 'order' }
    stepsRun = 0
  }, 120_000)
  afterAll(() => system.close())

  test('accepts code that fits, and runs no step', async () => {
    const versioned = candidate(async (ctx, input) => {
      if (ctx.version >= 3) await ctx.step('check', () => ++stepsRun)
      await deployed(ctx, input)
    })
    const clean = { checked: RUNS + 2, stuckCount: 0, stuck: [], unsafeCalls: [] }
    expect(await replayRuns(versioned, options)).toEqual(clean)
    expect(await replayRuns(order, { store: options.store })).toEqual(clean)
    expect(stepsRun).toBe(0)
  })

  test('names the runs that a renamed step would block, and no others', async () => {
    const keys: string[] = []
    const renamed = candidate((ctx, input) => deployed(ctx, input, 'pay'))
    const { stuck, stuckCount } = await replayRuns(renamed, { ...options, onStuck: ({ key }) => keys.push(key) })
    expect([stuckCount, keys.length, stuck.length]).toEqual([RUNS + 1, RUNS + 1, 100])
    expect(keys).not.toContain('fresh')
    const why = "the run has finished step 'charge', but this code comes to step 'pay' instead"
    expect(stuck[1]).toEqual({ key: 'run 0', version: 2, status: 'running', why })
  })

  test('finds an older version, a bug, and a clock outside a step', async () => {
    const older = await replayRuns(candidate(deployed, 1), options)
    expect(older.stuck[0]!.why).toBe('the run has version 2, and this code has version 1')
    const buggy = candidate(async (ctx, input) => {
      if (input.steps > 1_000) throw new RangeError(`too many at ${performance.now()}`)
      await deployed(ctx, input)
    })
    const { stuck, unsafeCalls } = await replayRuns(buggy, options)
    expect(stuck).toMatchObject([{ key: 'long', why: expect.stringContaining('has thrown RangeError') }])
    const line = Number(/^performance\.now\(\) at .*replay-runs.*:(\d+):\d+$/.exec(unsafeCalls.join())![1])
    expect(readFileSync(import.meta.filename, 'utf8').split('\n')[line - 1]).toContain('too many at')
  })

  test('accuses no run that moves on meanwhile', async () => {
    const run = (await system.spawn(sharded(ticker))).at('busy')
    await run.ask.start()
    while ((await run.ask.status()).finished < 20)
      expect(await replayRuns(ticker, { store: options.store })).toMatchObject({ checked: 1, stuckCount: 0 })
    await run.ask.terminate()
  })
}

describe('SQLite', () => {
  const store = sqlite(join(folder, 'store.sqlite'))
  replayTests(async () => [store, async () => store])

  test('a branch that fails before it is awaited does not end the process of the check', async () => {
    const check = forkForTest(new URL('replay-process.ts', import.meta.url), [join(folder, 'branches.sqlite')], {
      quiet: true,
    })
    expect([await check.ended, check.stdout]).toEqual([0, '1 checked, 0 stuck\n'])
  })

  test('refuses a path without a store, and creates none', async () => {
    const path = join(folder, 'misspelt.sqlite')
    await expect(replayRuns(order, { store: sqlite(path) })).rejects.toThrow('there is no store at')
    expect(existsSync(path)).toBe(false)
    await expect(replayRuns(order, { store: path as never })).rejects.toThrow('sqlite(path) or postgres(url)')
    await expect(replayRuns(sharded(order) as never, { store })).rejects.toThrow('is not a workflow')
  })
})

describe.skipIf(!hasPostgres)('PostgreSQL, with a role that can only read', () => {
  let server: PostgresServer
  afterAll(() => server.close())
  replayTests(async () => {
    server = await PostgresServer.start()
    const forReading = async (): Promise<StoreDescription> => {
      const grants = 'grant usage on schema troupe to reader; grant select on all tables in schema troupe to reader'
      await sql(server.url, `create role reader login; ${grants}`)
      return postgres(server.url.replace('//postgres@', '//reader@'))
    }
    return [postgres(server.url), forReading]
  })

  test('refuses a schema without a store, and creates none', async () => {
    await expect(replayRuns(order, { store: postgres(server.url, { schema: 'other' }) })).rejects.toThrow('no store')
    expect(await sql(server.url, "select from pg_namespace where nspname = 'other'")).toEqual([])
  })
})
