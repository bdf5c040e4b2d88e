// `pnpm chaos cluster`: nodes that know only the URL of their database, under deployments and faults.
//
// What must hold:
// - No answered write is lost or doubled, and no read is old (clients.ts). Each workflow run ends.
// - A cluster that has been replaced stores nothing when its partition heals.
// - Orderly changes fail no call and repeat no step.
// - After a fault, all keys take writes in time. Nodes that were expelled end by themselves, and no others do.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { generator } from '../chance.ts'
import type { Options, Outcome } from '../main.ts'
import { STEPS } from './actors.ts'
import { Clients } from './clients.ts'
import { Database } from './database.ts'
import { CLUSTER_FAULTS } from './faults.ts'
import { Fleet } from './fleet.ts'

const NODES = 3
/** The promised time from a fault until all keys take writes. */
const HEAL_MS = 10_000
/** How long an expelled node may run on once it reaches the database. TCP may need some seconds to find the way. */
const END_MS = 20_000
/** A wait that takes this long ends the run. */
const STUCK_MS = 90_000

function within<T>(what: string, work: T): Promise<Awaited<T>> {
  const late = sleep(STUCK_MS, undefined, { ref: false })
  return Promise.race([work, late.then(() => Promise.reject(new Error(`${what} took more than ${STUCK_MS} ms`)))])
}

interface Run {
  readonly fleet: Fleet
  readonly database: Database
  readonly clients: Clients
  readonly random: () => number
}

/** Lets one fault happen, and heal. Resolves with the ms until all keys took writes. */
async function suffer({ fleet, database, clients, random }: Run, name: string): Promise<number> {
  const fault = CLUSTER_FAULTS[name]!
  await within(`starting nodes before ${name}`, fleet.growTo(NODES))
  await within(`writing before ${name}`, clients.allWritten())
  await sleep(1_000 + 2_000 * random())
  const { nodes } = fleet
  const one = nodes[Math.floor(random() * nodes.length)]!
  await within(name, fault.begin({ fleet, database, one, rest: nodes.filter(node => node !== one) }))
  const startedAt = performance.now()
  await within(`writing after ${name}`, clients.allWritten())
  const tookMs = Math.round(performance.now() - startedAt)
  if (tookMs > HEAL_MS) clients.violations.push(`${name}: ${tookMs} ms passed until all keys took writes`)

  await sleep(2_000) // the losers are asked for keys that have changed
  const replaced = nodes.filter(node => !node.process.hasEnded && !fleet.nodes.includes(node))
  const refusals = Promise.all(replaced.map(node => clients.expectRefusals(node)))
  if (replaced.length > 0) await sleep(500) // their writes wait for the database
  for (const { process, port } of [...replaced, ...fleet.nodes]) {
    port.heal()
    process.signal('SIGCONT')
  }
  const left = (): number => nodes.filter(({ process }) => !process.hasEnded).length
  for (const until = performance.now() + END_MS; left() > fault.survivors && performance.now() < until;)
    await sleep(100)
  if (left() !== fault.survivors) clients.violations.push(`${name}: ${left()} nodes are left, not ${fault.survivors}`)
  await within(`checking the writes of replaced nodes after ${name}`, refusals)
  return tookMs
}

async function checkRuns(clients: Clients, attemptsFile: string): Promise<void> {
  const runs = await within('ending all runs', clients.allRunsEnded())
  const attempts = Map.groupBy(readFileSync(attemptsFile, 'utf8').split('\n'), line => line)
  for (const step of Array.from({ length: runs }, (_, run) => STEPS.map(name => `${run} ${name}`)).flat()) {
    const count = attempts.get(step)?.length ?? 0
    if (count === 0 || (count > 1 && clients.isOrderly)) clients.violations.push(`step ${step} ran ${count} times`)
  }
}

export async function cluster({ seconds, seed, only, signal }: Options): Promise<Outcome> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-'))
  const attemptsFile = join(folder, 'attempts')
  writeFileSync(attemptsFile, '')
  const database = await Database.start()
  const ownFolder = mkdtempSync(join(folder, 'node-'))
  const fleet = new Fleet({
    DATABASE_URL: database.url,
    CHAOS_ATTEMPTS: attemptsFile,
    TMPDIR: ownFolder,
    XDG_RUNTIME_DIR: ownFolder,
  })
  const clients = new Clients(fleet, generator(seed + 1))
  const run = { fleet, database, clients, random: generator(seed) }
  const { orderly = [], faulty = [] } = Object.groupBy(only, name =>
    CLUSTER_FAULTS[name]!.isOrderly ? 'orderly' : 'faulty',
  )
  const healMs: Record<string, number> = {}
  const until = performance.now() + seconds * 1_000
  try {
    await within(
      'the first node',
      fleet.add().then(() => clients.allWritten()),
    )
    for (const name of orderly) if (!signal.aborted) await suffer(run, name)
    await checkRuns(clients, attemptsFile)
    clients.isOrderly = false
    for (let due = [...faulty]; due.length > 0 && !signal.aborted;) {
      const [name] = due.splice(Math.floor(run.random() * due.length), 1) as [string]
      healMs[name] = Math.max(await suffer(run, name), healMs[name] ?? 0)
      if (due.length === 0 && performance.now() < until) due = [...faulty]
    }
    await checkRuns(clients, attemptsFile)
  } catch (error) {
    clients.violations.unshift((error as Error).message, ...(await clients.probe()))
    writeFileSync(join(folder, 'sessions.json'), JSON.stringify(await database.sessions().catch(String), null, 2))
  }
  clients.stop()
  await fleet.close()
  await database.close()
  const { violations } = clients
  if (violations.length === 0) rmSync(folder, { recursive: true })
  else fleet.logs.forEach((log, at) => writeFileSync(join(folder, `node-${at + 1}.log`), log))
  return {
    counts: { ...clients.counts, processes: fleet.logs.length, 'ms until all write': healMs },
    notes: violations.length === 0 ? [] : [`the nodes' logs are in ${folder}`],
    violations,
  }
}
