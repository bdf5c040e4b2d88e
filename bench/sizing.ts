// The figures of docs/operate/overload.md: `pnpm sizing`.
//
// Each is the growth from one batch to the next, so what a group or a store takes once does not count. Keys run on the
// main thread, whose heap is measured after a full collection.
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { behavior, createSystem, type System, thread } from '@troupe/actors'
import { persistent, postgres, sqlite, type StoreDescription, workflow } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { findPostgres, query, startPostgres } from './peers/postgres.ts'
import { folder } from './peers/processes.ts'

export const likes = behavior(import.meta, {
  name: 'likes',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
export const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => ctx.state.count.add(1) },
})
export const mail = workflow(import.meta, {
  name: 'mail',
  limit: { concurrency: 100 },
  run: (ctx, to: string) => ctx.step('send', () => `sent to ${to}`),
})

const AT_ONCE = 100
const OPTIONS = { threads: 0, askDeadline: 60_000 }

async function callAll(prefix: string, count: number, call: (key: string) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += AT_ONCE)
    await Promise.all(Array.from({ length: AT_ONCE }, (_, at) => call(`${prefix}-${from + at}`)))
}
/** Returns the KiB for each of `count` things. `addBatch` adds that many, and returns the bytes in use. */
async function kibEach(count: number, addBatch: (prefix: string) => Promise<number>): Promise<number> {
  const before = await addBatch('first')
  return Number((((await addBatch('second')) - before) / count / 1_024).toFixed(1))
}

type Group = { at(key: string): { ask: { add(): Promise<number> } } }
async function heapOfKey(count: number, open: (system: System) => Promise<Group>): Promise<number> {
  await using system = await createSystem({ ...OPTIONS, dataDir: folder() })
  const group = await open(system)
  return await kibEach(count, async prefix => {
    await callAll(prefix, count, key => group.at(key).ask.add())
    gc!()
    return process.memoryUsage().heapUsed
  })
}

async function memoryOfThread(): Promise<number> {
  await using system = await createSystem({ ...OPTIONS, threads: 4 })
  let started = 0
  return await kibEach(2, async () => {
    for (const on of [thread(++started), thread(++started)]) await system.spawn(likes, undefined, { on })
    return process.memoryUsage.rss()
  })
}

function diskOfJob(store: StoreDescription, size: () => Promise<number>): Promise<number> {
  const count = 2_000
  return kibEach(count, async prefix => {
    const system = await createSystem({ ...OPTIONS, store })
    const mails = await system.spawn(sharded(mail))
    await callAll(prefix, count, key => mails.at(key).ask.run(`${key}@example.com`))
    await system.close()
    return await size()
  })
}

const file = join(folder(), 'jobs')
const kib: Record<string, number> = {
  'resident memory of a worker thread': await memoryOfThread(),
  'heap of a key in memory': await heapOfKey(3_000, system => system.spawn(sharded(likes))),
  'heap of a persistent key': await heapOfKey(3_000, system => system.spawn(sharded(persistent(likes)))),
  'heap of an available key': await heapOfKey(3_000, system =>
    system.spawn(sharded(available(views, { durable: false }))),
  ),
  'heap of a replicated key': await heapOfKey(200, system =>
    system.spawn(sharded(replicated(likes, { replicas: 1, durable: false }))),
  ),
  'disk of a finished job, SQLite': await diskOfJob(sqlite(file), async () => statSync(file).size),
}
const programs = findPostgres()
if (programs !== undefined) {
  const server = await startPostgres(programs)
  kib['disk of a finished job, PostgreSQL'] = await diskOfJob(postgres(server.url), async () => {
    const [row] = await query(server.url, 'select pg_database_size(current_database()) as bytes')
    return Number(row!['bytes'])
  })
  server.stop()
}
for (const [what, size] of Object.entries(kib)) console.log(`${String(size).padStart(10)} KiB  ${what}`)
