// Runs the whole programs of bench/programs, and times each from the start of its process to the end.
//
// Invariants:
// - The programs run as JavaScript, as published ones do, so no thread pays for removing types.
// - A trial fails unless its result equals that of the same program on one thread.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { Agent, get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { crc32 } from 'node:zlib'
import { type Figures, type Plan, scaled, type Trials } from '../harness/measure.ts'
import { each, type ProgramReport } from '../programs/program.ts'

interface Program {
  readonly label: string
  /** The first part of the names of its files. */
  readonly stem: string
  readonly size: number
}
type Contender = 'troupe' | 'piscina' | 'single'

export const LOG_LINES = 200_000
export const PROGRAMS: Readonly<Record<string, Program>> = {
  'programs-lint-30': { label: 'lint 30 files', stem: 'lint', size: 30 },
  'programs-lint-1000': { label: 'lint 1,000 files', stem: 'lint', size: 1_000 },
  'programs-ast': { label: 'return 300 syntax trees', stem: 'ast', size: 300 },
  'programs-ndjson': { label: 'stream 50 MB of NDJSON', stem: 'ndjson', size: LOG_LINES },
  'programs-tiles': { label: 'blur 48 image tiles', stem: 'tiles', size: 48 },
  'programs-ssr': { label: 'render 800 React pages', stem: 'ssr', size: 800 },
  'programs-table': { label: 'search a table of 96 MB', stem: 'table', size: 6_000 },
}
/** The environment variable that names the folder with the compiled programs and their input. */
export const FOLDER_VARIABLE = 'TROUPE_BENCH_PROGRAMS'
const CONNECTIONS = 16
const TIMEOUT_MS = 80_000

/** Runs a program on one thread, and stores the result that each trial must have. */
export async function recordResult(folder: string, id: string, plan: Plan): Promise<void> {
  writeFileSync(join(folder, id), (await runProgram(folder, id, 'single', plan)).result)
}

export function programTrials(contender: Contender): Trials {
  async function trial(id: string, plan: Plan): Promise<Figures> {
    const folder = process.env[FOLDER_VARIABLE]
    if (folder === undefined) throw new Error(`${id} needs its input: run pnpm bench programs --only ${id}`)
    const startedAt = performance.now()
    const { result, peakBytes } = await runProgram(folder, id, contender, plan)
    const ms = performance.now() - startedAt
    const expected = readFileSync(join(folder, id), 'utf8')
    if (result !== expected) throw new Error(`the result is ${result}, but ${expected} on one thread`)
    return { ms, megabytes: peakBytes / 1e6 }
  }
  return Object.fromEntries(Object.keys(PROGRAMS).map(id => [id, (plan: Plan) => trial(id, plan)]))
}

/** If the program prints a port, this is its client, and the checksum of the pages is part of the result. */
async function runProgram(folder: string, id: string, contender: Contender, plan: Plan): Promise<ProgramReport> {
  const { stem, size } = PROGRAMS[id]!
  const count = scaled(plan, size, 3)
  const child = spawn(process.execPath, [join(folder, `${stem}.${contender}.js`), String(count)], {
    env: { ...process.env, NODE_ENV: 'production' },
    stdio: ['pipe', 'pipe', 'inherit'],
    timeout: TIMEOUT_MS,
  })
  const closed = once(child, 'close')
  let report: ProgramReport | undefined
  let pages = 0
  for await (const line of createInterface(child.stdout)) {
    const printed = JSON.parse(line) as ProgramReport | { port: number }
    if ('port' in printed) pages = await fetchPages(printed.port, count).finally(() => child.stdin.end())
    else report = printed
  }
  const [status, signal] = await closed
  if (status !== 0 || report === undefined) throw new Error(`${stem} has ended with ${signal ?? status}`)
  return { ...report, result: `${report.result} ${pages}` }
}

async function fetchPages(port: number, count: number): Promise<number> {
  const agent = new Agent({ keepAlive: true })
  let checksum = 0
  await each(new Array<never>(count).keys(), CONNECTIONS, async page => {
    const [response] = (await once(get({ host: '127.0.0.1', port, path: `/${page}`, agent }), 'response')) as [
      IncomingMessage,
    ]
    const body = Buffer.concat(await response.toArray())
    checksum += crc32(body)
  })
  agent.destroy()
  return checksum
}
