// Keeps the display up to date: the shards, the runways, and the flights that are drawn.
//
// Invariant: observers only read. One that gets no answer, as during an election, tries again in its next round. All
// end with their signal.
import { setInterval as every, setTimeout as sleep } from 'node:timers/promises'
import type { Ref } from '@troupe/actors'
import { replicas } from '@troupe/paxos'
import type { Departure } from '../durable/airport.ts'
import type { Running } from '../durable/cluster.ts'
import { lossError } from '../faults/losses.ts'
import { runwaysOf } from '../runways.ts'
import type { display, Show } from './display.ts'
import type { ReplicaSet } from './replica-set.ts'

const SHARDS_INTERVAL_MS = 250
const RUNWAYS_INTERVAL_MS = 700
const FLIGHTS_INTERVAL_MS = 250
/** The most flights that are drawn for one interval. More would hide the map. */
const MAX_DRAWN_FLIGHTS = 30
/** After so many seconds without an answer of the runways, the cluster counts as stalled, and then as lost. */
const [STALLED_AFTER_S, LOST_AFTER_S] = [5, 30]

export async function observeShards({ shards }: Running, show: Show, signal: AbortSignal): Promise<void> {
  let shownEpoch = 0
  for await (const _ of every(SHARDS_INTERVAL_MS, undefined, { signal })) {
    const table = await shards.ask.read().catch(ignored)
    if (table === undefined || table.epoch === shownEpoch) continue
    show({ shards: table.owners })
    shownEpoch = table.epoch
  }
}

export async function observeRunways(
  { runways }: Running,
  replicaSet: ReplicaSet,
  show: Show,
  signal: AbortSignal,
): Promise<never> {
  for (; ; await sleep(RUNWAYS_INTERVAL_MS, undefined, { signal })) {
    const [group, locks] = await Promise.all([
      replicas(runways).inspect().catch(ignored),
      runways.with({ deadline: RUNWAYS_INTERVAL_MS }).ask.inspect().catch(ignored),
    ])
    if (group === undefined) continue
    const taken = (locks?.listed ?? []).map(
      ({ name, holders }) => [name.replace(runwaysOf(''), ''), holders.length] as const,
    )
    const isAnswering = (node: string): boolean => group.replicas.some(replica => replica.node === node)
    show({
      runways: {
        replicas: replicaSet.nodes.toSorted().map(node => ({ node, isAnswering: isAnswering(node) })),
        leader: group.replicas.find(({ member }) => member === group.leader)?.node ?? null,
        decided: group.decided,
        taken: Object.fromEntries(taken),
        waiters: locks?.waiters ?? 0,
      },
    })
  }
}

/**
 * Reports each second whether the runways are silent, as when most nodes are frozen, or most replicas have ended with
 * their threads. No flight can land then. Rejects if that lasts.
 */
export async function watchForStall(
  { runways }: Running,
  report: (isStalled: boolean) => void,
  signal: AbortSignal,
): Promise<void> {
  let silentS = 0
  for await (const _ of every(1_000, undefined, { signal })) {
    report(++silentS >= STALLED_AFTER_S)
    if (silentS > LOST_AFTER_S)
      throw lossError({ text: `most of its nodes did not answer for ${LOST_AFTER_S} seconds` })
    runways
      .with({ deadline: LOST_AFTER_S * 1_000 })
      .ask.inspect()
      .then(() => (silentS = 0), ignored)
  }
}
const ignored = (): undefined => undefined

/** Returns a listener for departures, which sends an even sample of them to the pages. */
export function sampleFlights(
  to: Ref<typeof display>,
  signal: AbortSignal,
): (origin: string, flights: readonly Departure[]) => void {
  const departed: [origin: string, destination: string][] = []
  const timer = setInterval(() => {
    const all = departed.splice(0)
    const step = Math.ceil(all.length / MAX_DRAWN_FLIGHTS)
    if (all.length > 0) to.tell.showFlights(all.filter((_, at) => at % step === 0))
  }, FLIGHTS_INTERVAL_MS).unref()
  signal.addEventListener('abort', () => clearInterval(timer))
  return (origin, flights) => {
    for (const [destination] of flights) departed.push([origin, destination])
  }
}
