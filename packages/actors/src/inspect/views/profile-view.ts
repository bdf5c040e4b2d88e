// The view that profiles every thread of this process for some seconds, also those that start meanwhile.
//
// Invariant: a thread that gives no profile is named in `unanswered`, and delays the others by seconds at most.
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/errors.ts'
import { type InspectedThread, inspectThreads, runningFrame } from '../../runtime/threads/thread-inspector.ts'
import { InspectError } from '../api.ts'
import type { Cluster } from '../questions/cluster.ts'
import { type CpuProfile, type UserFunction, userFunctions } from './cpu-profile.ts'
import type { Unanswered, Views } from '../views.ts'

const DEFAULT_SECONDS = 5
/** How long a thread may take to start or stop its profile. */
const ANSWER_TIMEOUT_MS = 3_000
const MAX_FUNCTIONS = 20

type ProfileView = Omit<Views['profile']['result'], 'at'>
interface Profiled {
  readonly profile: CpuProfile
  readonly functions: readonly UserFunction[]
}
type Outcome = [thread: InspectedThread, profile: Profiled | string]

export async function profileView(cluster: Cluster, seconds: number = DEFAULT_SECONDS): Promise<ProfileView> {
  const outcomes = await profileAll(1_000 * seconds).catch((cause: unknown) => {
    const advice = 'it needs the inspector of Node.js, and under --permission also --allow-inspector'
    throw new InspectError('failed', `this process cannot be profiled (${messageOf(cause)}): ${advice}`, { cause })
  })
  // The threads are asked for their numbers only now, as a busy one would delay the profile.
  const { threads: hosts } = await cluster.askAll('attach', null, cluster.node)
  const profiled: (Profiled & { thread: string })[] = []
  const unanswered: Unanswered[] = []
  for (const [one, outcome] of outcomes) {
    const thread = nameOf(one, hosts.find(({ worker }) => worker === one.worker)?.thread)
    if (typeof outcome !== 'string') profiled.push({ thread, ...outcome })
    else unanswered.push({ node: cluster.node, thread: null, why: 'blocked', detail: `${thread}: ${outcome}` })
  }
  const threads = profiled.map(({ thread, profile }) => ({ thread, profile }))
  return { node: cluster.node, threads, functions: heaviest(profiled), unanswered }
}

/** Returns each thread with its profile, or with the reason why it has none. */
function profileAll(ms: number): Promise<Outcome[]> {
  const outcomes: Promise<Outcome>[] = []
  const endsAt = performance.now() + ms
  const start = (thread: InspectedThread, leftMs = endsAt - performance.now()): void => {
    if (leftMs <= 0) return
    const profiled = profileOf(thread, leftMs).catch(messageOf)
    outcomes.push(profiled.then(profile => [thread, profile]))
  }
  const record = async (threads: InspectedThread[]): Promise<Outcome[]> => {
    for (const thread of threads) start(thread, ms)
    await sleep(ms)
    return await Promise.all(outcomes)
  }
  return inspectThreads(ANSWER_TIMEOUT_MS, record, start)
}

async function profileOf(thread: InspectedThread, ms: number): Promise<Profiled> {
  await thread.post('Profiler.enable')
  const runningAtStart = await runningFrame(thread)
  await thread.post('Profiler.start')
  await sleep(ms)
  const { profile } = (await thread.post('Profiler.stop')) as { profile: CpuProfile }
  return { profile, functions: userFunctions(profile, runningAtStart) }
}

/** `number` is that of a thread that hosts actors. */
function nameOf({ worker, title }: InspectedThread, number: number | undefined): string {
  if (worker === 0) return 'main'
  if (number !== undefined) return `thread-${number}`
  return `${/\] (?!WorkerThread)(\w+)$/.exec(title)?.[1] ?? 'worker'}-${worker}`
}

function heaviest(threads: readonly (Profiled & { thread: string })[]): ProfileView['functions'] {
  const all = threads.flatMap(({ thread, functions }) => functions.map(one => ({ ...one, thread })))
  const rows = Array.from(Map.groupBy(all, ({ id }) => id).values(), parts => {
    const { name, at } = parts.toSorted((a, b) => b.ms - a.ms)[0]!
    const ms = Math.round(parts.reduce((total, part) => total + part.ms, 0))
    return { name, at, ms, threads: parts.map(({ thread }) => thread) }
  })
  return rows.toSorted((a, b) => b.ms - a.ms).slice(0, MAX_FUNCTIONS)
}
