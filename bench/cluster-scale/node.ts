// One of the three processes of a run. It answers each request of run.ts with one message, and ends with that process.
import { deepEqual, equal } from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type Ref } from '@troupe/actors'
import { postgres } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { counter } from './actors.ts'
import { type Call, LIMITS, ROWS } from './rows.ts'
import { NODES, type Request, type Round, type RoundResult, type Settings, type Usage } from './settings.ts'

/** A round is given up when no call has succeeded for this long, or this long after its first failure. */
const [STALL_MS, AFTER_FAILURE_MS] = [15_000, 2_000]
const UNRELATED_PAUSE_MS = 100

const [name, folder, json] = process.argv.slice(2) as [string, string, string]
const settings = JSON.parse(json) as Settings
const address = (node: string): string => `unix:${join(folder, `${node}.sock`)}`

process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'))
const system = await createSystem({
  threads: 1,
  dataDir: join(folder, name),
  ...(settings.postgres !== undefined && {
    store: postgres(settings.postgres, { schema: settings.row.replace('-', '_') }),
  }),
  node: { name, cluster: 'scale', listen: address(name), join: NODES.map(address), expect: 3, within: 60_000 },
})
if (!settings.verbose)
  for (const event of ['nodeChanged', 'deadLetter', 'fault', 'log'] as const) system.on(event, () => {})

let call: Call
let unrelated: Ref<typeof counter>
let unrelatedCount: number | undefined
let reportedCpuMs = 0

async function open(): Promise<'opened'> {
  unrelated = await system.spawn(replicated(counter, { name: 'unrelated' }))
  call = await ROWS[settings.row](system, settings)
  return 'opened'
}

async function leave(): Promise<'left'> {
  const { left } = await system.leave(LIMITS)
  deepEqual(left.slice(0, 3), [])
  return 'left'
}

function takeUsage(): Usage {
  const { user, system: kernel } = process.cpuUsage()
  const cpuMs = (user + kernel) / 1_000 - reportedCpuMs
  reportedCpuMs += cpuMs
  return { cpuMs, residentBytes: process.memoryUsage.rss() }
}

/** Calls the unrelated actor until `signal` is aborted. Returns the longest call's ms. */
async function callUnrelated(signal: AbortSignal): Promise<number> {
  let longest = 0
  while (!signal.aborted) {
    const start = performance.now()
    const count = await unrelated.with(LIMITS).ask.add()
    if (unrelatedCount !== undefined) equal(count, unrelatedCount + 1)
    unrelatedCount = count
    longest = Math.max(longest, performance.now() - start)
    await sleep(UNRELATED_PAUSE_MS, undefined, { signal }).catch(() => {})
  }
  return longest
}

async function runRound(round: Round): Promise<RoundResult> {
  const [givenUp, ended] = [Promise.withResolvers<void>(), new AbortController()]
  const stall = setTimeout(givenUp.resolve, STALL_MS)
  let [next, failed] = [0, round.count]
  let firstFailure: string | undefined
  const fail = (error: unknown): void => {
    if (firstFailure === undefined) setTimeout(givenUp.resolve, AFTER_FAILURE_MS)
    firstFailure ??= String(error).replaceAll(/\s+/g, ' ')
  }
  const keysByNode: Record<string, number> = {}
  const succeed = (node: string | void): void => {
    if (node) keysByNode[node] = (keysByNode[node] ?? 0) + 1
    failed--
    stall.refresh()
  }
  const caller = async (): Promise<void> => {
    while (next < round.count && !ended.signal.aborted) await call(next++, round).then(succeed, fail)
  }
  const longest = callUnrelated(ended.signal).catch((error: unknown) => {
    failed++
    fail(`the unrelated actor: ${String(error)}`)
    return 0
  })
  await Promise.race([Promise.all(Array.from({ length: round.width }, caller)), givenUp.promise])
  ended.abort()
  clearTimeout(stall)
  const unrelatedMs = await longest
  if (failed > 0) firstFailure ??= `no answer for ${STALL_MS / 1_000} s`
  return { failed, firstFailure, unrelatedMs, keysByNode }
}

async function answer(request: Request): Promise<void> {
  process.send!(await (typeof request === 'string' ? { open, leave, usage: takeUsage }[request]() : runRound(request)))
}
process.on('message', (request: Request) => void answer(request)) // a rejection ends the process, and so the run
process.send!('joined')
