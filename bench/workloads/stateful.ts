// Runs the programs of bench/programs/stateful: starts their processes, calls their steps, and measures each step.
//
// Invariants:
// - A trial fails if a record, a chat line, a deposit or a reading is lost, or counts twice.
// - Processor time and memory are those of the Node.js processes under test, without clients, Redis or NATS.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Figures, type Plan, scaled, type Trials } from '../harness/measure.ts'
import { median } from '../harness/statistics.ts'
import { folderOf } from '../peers/on-demand.ts'
import { folder, freePort } from '../peers/processes.ts'
import { natsServer, redis } from '../peers/servers.ts'
import type { Heard } from '../programs/stateful/chat.crowd.ts'
import { NODES, scatter, type Settings, SETTINGS_VARIABLE, type Usage } from '../programs/stateful/member.ts'
import { add, digest, logLine, parse, type Totals } from '../programs/stateful/pipeline.work.ts'
import { FOLDER_VARIABLE } from './programs.ts'

interface Contender extends Pick<Settings, 'peerFolder' | 'system' | 'calls'> {
  /** The second part of the names of its files. */
  readonly tool: string
  /** Starts the server that the tool needs, and resolves with its port. */
  readonly startServer?: () => Promise<number>
}
type Setup = Contender & Omit<Settings, 'index'> & { readonly compiled: string }
/** Runs a step in one process. */
type Member = <Result>(step: string, ...args: unknown[]) => Promise<Result>

const CONTENDERS: Readonly<Record<string, Contender>> = {
  troupe: { tool: 'troupe' },
  'troupe, threads: 0': { tool: 'troupe', system: { threads: 0 } },
  'troupe, threads: 2': { tool: 'troupe', system: { threads: 2 } },
  'troupe, batches': { tool: 'troupe-batches' },
  'troupe, HTTP calls': { tool: 'troupe', calls: 'http' },
  'one thread': { tool: 'single' },
  postMessage: { tool: 'workers' },
  'Socket.IO': { tool: 'socketio', peerFolder: folderOf('Socket.IO') },
  Redlock: { tool: 'redlock', peerFolder: folderOf('Redlock'), startServer: () => redis({ appendonly: 'no' }) },
  Moleculer: {
    tool: 'moleculer',
    peerFolder: folderOf('Moleculer'),
    startServer: async () => Number(new URL(await natsServer()).port),
  },
}

const sum = (values: Iterable<number>): number => [...values].reduce((a, b) => a + b, 0)

async function start(setup: Setup, name: string, index = 0): Promise<Member> {
  const env = { ...process.env, NODE_ENV: 'production', [SETTINGS_VARIABLE]: JSON.stringify({ ...setup, index }) }
  // `detached` gives each process the same share of the processor as Redis or NATS (peers/processes.ts).
  const child = fork(join(setup.compiled, 'stateful', `${name}.js`), { env, detached: true })
  process.prependOnceListener('exit', () => child.kill('SIGKILL'))
  child.once('exit', (status, signal) => assert.fail(`${name} has ended with ${signal ?? status}`))
  await once(child, 'message')
  return async (step, ...args) => {
    child.send([step, args])
    return (await once(child, 'message'))[0][0]
  }
}
const startNodes = (setup: Setup, stem: string): Promise<Member[]> =>
  Promise.all(NODES.map((_, index) => start(setup, `${stem}.${setup.tool}`, index)))

async function usageOf(members: readonly Member[]): Promise<{ cpuMs: number; megabytes: number }> {
  const all = await Promise.all(members.map(member => member<Usage>('usage')))
  return { cpuMs: sum(all.map(one => one.cpuMs)), megabytes: sum(all.map(one => one.peakBytes)) / 1e6 }
}
async function onAll(
  nodes: readonly Member[],
  step: string,
  ...args: number[]
): Promise<{ ms: number; results: number[] }> {
  const startedAt = performance.now()
  const results = await Promise.all(nodes.map(node => node<number>(step, ...args)))
  return { ms: performance.now() - startedAt, results }
}

/** Writes the pipeline's input, and the digest that each trial must compute from it. */
export function writeAccessLog(compiled: string, plan: Plan): void {
  const totals: Totals = new Map()
  for (let from = 0; from < scaled(plan, 400_000); from += 1_000) {
    const lines = Array.from({ length: 1_000 }, (_, n) => logLine(from + n))
    for (const line of lines) add(totals, parse(line))
    appendFileSync(join(compiled, 'access.ndjson'), `${lines.join('\n')}\n`)
  }
  writeFileSync(join(compiled, 'access.digest'), digest(totals))
}

async function pipeline(setup: Setup): Promise<Figures> {
  const startedAt = performance.now()
  const program = await start(setup, `pipeline.${setup.tool}`)
  const result = await program('run', join(setup.compiled, 'access.ndjson'))
  const ms = performance.now() - startedAt
  assert.equal(result, readFileSync(join(setup.compiled, 'access.digest'), 'utf8'), 'the totals are wrong')
  return { ms, ...(await usageOf([program])) }
}

async function chat(setup: Setup, plan: Plan): Promise<Figures> {
  const server = await start(setup, `chat.${setup.tool}`)
  const clients = await start(setup, `chat.${setup.tool}-clients`)
  async function measure(key: string, step: string, size: number): Promise<Figures> {
    const before = await usageOf([server])
    const { count, p99 } = await clients<Heard>(step, scaled(plan, size))
    const { cpuMs, megabytes } = await usageOf([server])
    return { [key]: (1_000 * (cpuMs - before.cpuMs)) / count, [`${key}P99`]: p99, megabytes }
  }
  await clients('join', scaled(plan, 200))
  const first = await measure('first', 'chat', 5)
  await clients('chat', scaled(plan, 15))
  return { ...first, ...(await measure('later', 'chat', 5)), ...(await measure('game', 'play', 30)) }
}

async function accounts(setup: Setup, plan: Plan): Promise<Figures> {
  const file = join(setup.folder, 'accounts')
  const [names, jobs, contendedJobs] = [10_000, scaled(plan, 15_000), scaled(plan, 2_000)]
  writeFileSync(file, new Uint32Array(names))
  const nodes = await startNodes(setup, 'accounts')
  const { ms } = await onAll(nodes, 'work', names, jobs)
  const contended = await onAll(nodes, 'work', 8, contendedJobs)
  const balances = new Uint32Array(Uint8Array.from(readFileSync(file)).buffer)
  assert.equal(sum(balances), nodes.length * (jobs + contendedJobs), 'deposits are lost')
  return { ms, contendedMs: contended.ms, contendedP99: Math.max(...contended.results) }
}

/** Calls each key once, and then keys at random. The versions add up only if each key has one twin. */
async function callTwins(nodes: readonly Member[], keys: number, calls: number): Promise<Figures> {
  const first = await onAll(nodes, 'first', keys)
  const further = await onAll(nodes, 'further', keys, calls)
  const versions = new Uint32Array(keys).fill(1)
  const expected = keys + sum(Array.from({ length: calls }, (_, call) => ++versions[scatter(call) % keys]!))
  assert.equal(sum([...first.results, ...further.results]), expected, 'the versions are wrong')
  return { firstMs: first.ms, furtherMs: further.ms }
}

async function twins(setup: Setup, plan: Plan): Promise<Figures> {
  const keys = NODES.length * scaled(plan, 33_334)
  return await callTwins(await startNodes(setup, 'twins'), keys, 3 * keys)
}

async function idle(setup: Setup, plan: Plan): Promise<Figures> {
  const nodes = await startNodes(setup, 'twins')
  await callTwins(nodes, 999, NODES.length * scaled(plan, 3_000))
  await sleep(scaled(plan, 3_000))
  // The median of single seconds leaves out the one collection with which V8 shrinks an idle heap.
  const seconds: number[] = []
  let usage = await usageOf(nodes)
  while (seconds.length < scaled(plan, 5)) {
    const before = usage
    await sleep(1_000)
    usage = await usageOf(nodes)
    seconds.push(usage.cpuMs - before.cpuMs)
  }
  return { cpuMs: median(seconds) / nodes.length, megabytes: usage.megabytes / nodes.length }
}

export function statefulTrials(name: string): Trials {
  const contender = CONTENDERS[name]
  const compiled = process.env[FOLDER_VARIABLE]
  if (compiled === undefined) throw new Error('the programs must be compiled: run pnpm bench stateful')
  if (contender === undefined) return {}
  const { startServer = freePort } = contender
  return Object.fromEntries(
    Object.entries({ pipeline, chat, accounts, twins, idle }).map(([id, run]) => [
      `stateful-${id}`,
      async (plan: Plan) => await run({ ...contender, compiled, folder: folder(), port: await startServer() }, plan),
    ]),
  )
}
