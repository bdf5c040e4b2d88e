// Ours in the subject "scale": a node starts on a store that is full of keys with reminders, or of sleeping runs.
//
// Invariants:
// - A real system writes the first key. SQL then copies its rows for all others, which takes seconds instead of minutes.
// - A trial asks the last of these copies and checks the reply, so the copies are real keys.

import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type System } from '@troupe/actors'
import { keysOf, persistent, type StoreDescription } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { idleCpu, type Trial, type Trials } from '../harness/measure.ts'
import { type Content, type FilledStore, FILLED_STORES, type Size, TOUCH_ONCE } from '../workloads/scale.ts'
import { query } from './postgres.ts'
import { counter, subscription, trialPeriod } from './troupe-stored.actors.ts'

/** Keys are numbers of one length, so they are inserted in the order of the indexes. */
const FIRST_KEY = 10_000_000
const CALLERS = 256
const KEYS_PER_SAMPLE = 100
const COLUMNS = {
  actor: 'epoch, version, status, expires, state',
  entry: 'name, value',
  message: 'name, kind, due, ready, wake, tries, rule, error, body',
}

/** Opens the group, and returns a key's calls: `create` writes it, and `isStored` reads whether it was written. */
async function keyOf(system: System, content: Content, number: number) {
  if (content === 'keys') {
    const { ask } = (await system.spawn(sharded(persistent(subscription)))).at(String(number))
    return { create: () => ask.subscribe(), isStored: async () => (await ask.months()) === 1 }
  }
  const { ask } = (await system.spawn(sharded(trialPeriod))).at(String(number))
  return { create: () => ask.start(undefined), isStored: async () => (await ask.timeline()).length >= 2 }
}

export async function fill({ store, content, count }: FilledStore): Promise<void> {
  const system = await createSystem({ threads: 0, store })
  const first = await keyOf(system, content, FIRST_KEY)
  await first.create()
  while (!(await first.isStored())) await sleep(10)
  await system.close()
  const numbers = `numbers (n) as (select ${FIRST_KEY + 1} union all select n + 1 from numbers where n < ${FIRST_KEY + count - 1})`
  const copies = Object.entries(COLUMNS).map(
    ([table, columns]) => `with recursive ${numbers}, first as materialized (select * from ${table})
      insert into ${table} (grp, key, ${columns}) select grp, cast(n as text), ${columns} from numbers cross join first`,
  )
  await execute(store, copies.join(';'))
}

async function execute(store: StoreDescription, statements: string): Promise<void> {
  if (store.kind === 'sqlite') {
    using database = new DatabaseSync(store.path)
    return database.exec(statements)
  }
  await query(store.url, `set search_path = ${store.schema}; ${statements}`)
  // otherwise the server would do this by itself, in the middle of a trial
  await query(
    store.url,
    `vacuum analyze ${Object.keys(COLUMNS)
      .map(table => `${store.schema}.${table}`)
      .join()}`,
  )
  await query(store.url, 'checkpoint')
}

function starting({ store, content, count }: FilledStore): Trial {
  return async plan => {
    const start = performance.now()
    const last = await keyOf(await createSystem({ store }), content, FIRST_KEY + count - 1)
    if (!(await last.isStored())) throw new Error(`the last of ${count} ${content} is not in the store`)
    const ms = performance.now() - start
    const { cpu } = await idleCpu({ ...plan, warmup: plan.warmup * 3 })
    return { ms, cpu: cpu!, memory: process.memoryUsage.rss() / 1e6 }
  }
}

/** Writes each key once, on one worker thread, and then counts the keys in the store. */
function touchingOnce({ store, count }: FilledStore): Trial {
  return async () => {
    const system = await createSystem({ store, threads: 1 })
    const threadLost = new Promise<never>((_, reject) => system.on('threadLost', ({ error }) => reject(error)))
    const counters = await system.spawn(sharded(persistent(counter)))
    const peakByQuarter = [0, 0, 0, 0]
    let [next, stored] = [0, 0]
    const call = async (): Promise<void> => {
      for (let n = next++; n < count; n = next++) {
        if ((await counters.at(String(FIRST_KEY + n)).ask.add(1)) !== 1) throw new Error(`key ${n} has counted twice`)
        const quarter = Math.floor((4 * n) / count)
        if (n % KEYS_PER_SAMPLE === 0 || peakByQuarter[quarter] === 0)
          peakByQuarter[quarter] = Math.max(peakByQuarter[quarter]!, process.memoryUsage.rss())
      }
    }
    const start = performance.now()
    await Promise.race([threadLost, Promise.all(Array.from({ length: CALLERS }, call))])
    const rate = count / ((performance.now() - start) / 1_000)
    for await (const _key of keysOf(counters)) stored++
    if (stored !== count) throw new Error(`${stored} of ${count} keys are in the store`)
    const growth = (100 * peakByQuarter[3]!) / peakByQuarter[1]!
    return { memory: Math.max(...peakByQuarter) / 1e6, growth, rate }
  }
}

export function trialsOf(size: Size): Trials {
  const filled = process.env[FILLED_STORES]
  if (filled === undefined) throw new Error('only `pnpm bench scale` fills the stores for this trial')
  const stores = (JSON.parse(filled) as FilledStore[]).filter(store => store.size === size)
  return Object.fromEntries(
    stores.map(store => [store.work, (store.work === TOUCH_ONCE ? touchingOnce : starting)(store)]),
  )
}
