// The view `problems`: what in the other views needs an operator's attention. A pure function of those views.
//
// Invariants:
// - A healthy system has no problems, also under even load.
// - Each problem names a subject that a view shows and an action takes.
import { HEAP_MARKS } from '../../core/heap-marks.ts'
import { withoutWrappers } from '../../persistent/renamed-groups.ts'
import { isLimiterKey } from '../../workflow/limits/limiter-protocol.ts'
import type { UnlistedRuns } from '../../workflow/reports.ts'
import { duration, percent } from '../format.ts'
import { describeBlock } from '../views/node-views.ts'
import type { TroubleWire } from '../probe/trouble.ts'
import { error, shown, warning } from './problem.ts'
import { replicaProblems } from './replica-problems.ts'
import { ofRuns, problemsOfGroup, problemsOfUnlisted } from './run-problems.ts'
import type {
  ActorRow,
  BehaviorRow,
  GroupRow,
  KeyTarget,
  LockRow,
  MessageRow,
  NodeRow,
  NodesView,
  Problem,
  ReaderRow,
  ReplicaSafety,
  Subject,
} from '../views.ts'

export const MAX_PROBLEMS_OF_KIND = 5
/** An actor is hot if it keeps this share of a thread busy. */
const HOT_BUSY = 0.5
/** A key is hot if it has this rate and this share of its behavior's calls, among at least so many actors. */
const HOT_KEY = { callsPerSecond: 50, share: 0.5, actors: 5 }
/** A mailbox is full from this share of its capacity on. It is also reported if it holds so many seconds of work. */
const FULL_MAILBOX = { share: 0.8, minMessages: 100, backlogSeconds: 10 }
const LONG_TURN_MS = 5_000
const SHORTAGES = {
  actor: {
    cause: 'an actor cannot keep up',
    advice: 'Find the longest mailbox, and spread its work over keys or a pool.',
  },
  thread: { cause: 'it cannot keep up', advice: 'Add threads or nodes, or let handlers compute less.' },
  offload: { cause: 'offloaded functions cannot keep up', advice: 'Add processors or nodes, or run fewer of them.' },
  lock: { cause: 'too many handlers wait for a lock', advice: 'Hold the lock for less time, or split it.' },
  replicas: { cause: 'a replicated actor cannot keep up', advice: 'Shard the actor, or send fewer calls.' },
  door: {
    cause: 'a caller hangs up before its replies',
    advice: 'Add capacity, or give that caller a longer timeout.',
  },
  store: { cause: 'the store cannot keep up', advice: 'Give the database more capacity, or send fewer calls.' },
  memory: { cause: 'it has no memory for more keys', advice: 'Add memory or nodes, or keep fewer keys awake.' },
}
/** A lock is reported if a request has waited for it this long. */
const LOCK_WAIT_MS = 5_000
const MAX_READER_LAG = 1_000

export interface StuckRun extends KeyTarget {
  readonly reason: string | null
}
export interface Symptoms {
  readonly nodes: NodesView
  /** The ids of the nodes that have been down for so long that this is no news. */
  readonly longDown: ReadonlySet<string>
  readonly behaviors: readonly BehaviorRow[]
  /** The busiest actors, the fullest mailboxes and the oldest turns. An actor may come several times. */
  readonly actors: readonly ActorRow[]
  readonly groups: readonly GroupRow[]
  readonly safety: ReplicaSafety | null
  /** The `groupsWithoutMajority` of all nodes. */
  readonly stalled: readonly string[]
  readonly locks: readonly LockRow[]
  readonly stuckRuns: readonly StuckRun[]
  /** The groups that have keys in the store. */
  readonly storedGroups: readonly string[]
  /** One for each persistent group that a node has spawned. */
  readonly troubles: readonly TroubleWire[]
  readonly unlisted: readonly UnlistedRuns[]
  readonly failing: readonly MessageRow[]
  readonly readers: readonly ReaderRow[]
}

export function problemsOf({
  nodes,
  longDown,
  behaviors,
  actors,
  groups,
  safety,
  stalled,
  locks,
  stuckRuns,
  storedGroups,
  troubles,
  unlisted,
  failing,
  readers,
}: Symptoms): Problem[] {
  const distinct = [...new Map(actors.map(actor => [actor.id, actor])).values()]
  const floods = troubles.filter(({ stuck }) => (stuck?.count ?? 0) > MAX_PROBLEMS_OF_KIND)
  const isListed = ({ group, kind }: UnlistedRuns): boolean =>
    kind === 'failed' && troubles.some(one => one.group === group && (one.errors ?? one.refused))
  const ofNodes = nodes.nodes.filter(({ id }) => !longDown.has(id)).flatMap(node => [...ofNode(node, nodes)])
  const upNodes = nodes.nodes.filter(({ state }) => state === 'up').map(({ node }) => node)
  const silentNodes = ofNodes.flatMap(({ kind, subject }) =>
    kind === 'silent-node' && subject.kind === 'node' ? subject.node : [],
  )
  const all = [
    ...ofNodes,
    ...replicaProblems({ safety, stalled, groups, upNodes, silentNodes }),
    ...distinct.flatMap(actor => [...ofActor(actor, distinct, behaviors)]),
    ...locks.flatMap(lock => ofLock(lock) ?? []),
    ...floods.map(({ group, stuck }) => ofRuns('stuck-run', group, stuck!)),
    ...stuckRuns.filter(run => !floods.some(({ group }) => group === run.group)).map(ofRun),
    ...troubles.flatMap(trouble => [...problemsOfGroup(trouble)]),
    ...problemsOfUnlisted(unlisted.filter(runs => !isListed(runs))),
    // A silent node may have spawned any group.
    ...(nodes.unanswered.length > 0 ? [] : storedGroups).flatMap(group => ofStoredGroup(group, troubles) ?? []),
    ...failing.map(ofMessage),
    ...readers.flatMap(reader => ofReader(reader) ?? []),
  ]
  const once = new Map(
    all.toReversed().map(one => [JSON.stringify([one.kind, one.subject, one.kind === 'link-down' && one.text]), one]),
  )
  const listed = [...Map.groupBy([...once.values()].toReversed(), ({ kind }) => kind).values()].flatMap(some =>
    errorsFirst(some).slice(0, MAX_PROBLEMS_OF_KIND),
  )
  return errorsFirst(listed)
}

const errorsFirst = (problems: Problem[]): Problem[] =>
  problems.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))

function* ofNode({ node, self, state, why, process, threads, links }: NodeRow, view: NodesView): Iterable<Problem> {
  const { majority, unanswered } = view
  const subject = (thread: number | null = null): Subject => ({ kind: 'node', node, thread })
  if (self && !majority)
    yield error(
      'no-majority',
      `Node ${node} does not reach a majority of the voters`,
      subject(),
      toRegainMajority(view),
    )
  const silence = unanswered.find(one => one.node === node && one.thread === null && one.why !== 'old-release')
  if (state === 'down') yield warning('silent-node', `Node ${node} is down: ${why}`, subject())
  else if (silence !== undefined)
    yield error('silent-node', `Node ${node} does not answer: ${silence.detail}`, subject())
  if (state === 'leaving') {
    const report = view.nodes.some(one => one.state === 'up') ? warning : error
    const advice = 'Restart it when its maintenance is done. Nothing else ends a drain.'
    yield report('leaving-node', `Node ${node} is drained or leaving, and takes no actors`, subject(), advice)
  }
  for (const { thread, blocked, heap, shortage } of threads) {
    const name = `${thread === 0 ? 'The main thread' : `Thread ${thread}`} of node ${node}`
    if (blocked !== null)
      yield error(
        'blocked-thread',
        `${name} has been blocked for ${duration(blocked.ms)}, ${describeBlock(blocked)}`,
        subject(thread),
        'Move long work to run(). Troupe ends no thread whose actors would lose state, unless endBlockedAfter is set.',
      )
    if (heap > HEAP_MARKS.warning)
      yield warning('full-heap', `${name} uses ${percent(heap)} of its heap`, subject(thread))
    if (shortage !== undefined) {
      const { cause, advice } = SHORTAGES[shortage]
      yield error('overload', `${name} refuses calls, as ${cause}`, subject(thread), advice)
    }
  }
  const skew = process?.clockSkew ?? process?.databaseSkew
  if (skew !== undefined) {
    const owner = process!.clockSkew === undefined ? `the database of node ${node}` : `node ${node}`
    const text = `The clock of ${owner} is ${duration(Math.abs(skew))} ${skew > 0 ? 'ahead' : 'behind'}`
    yield warning(
      'wrong-clock',
      text,
      subject(),
      "Set the wrong clock, as with NTP. The node's log says which clocks differ.",
    )
  }
  for (const { kind, up, lastError } of links) {
    const what = `Node ${node} cannot reach ${kind === 'nats' ? 'NATS' : 'its store'}`
    if (!up) yield error('link-down', lastError === null ? what : `${what}: ${shown(lastError.message)}`, subject())
  }
}
function toRegainMajority({ nodes }: NodesView): string {
  const missing = nodes.filter(({ state, votes }) => state === 'suspect' || (state === 'down' && votes))
  const names = shown(missing.map(({ node }) => node).join(', ')) || 'the missing nodes'
  return `Repair the network, or start ${names} again. If their processes have ended for good, declare each one down.`
}

function* ofActor(actor: ActorRow, actors: readonly ActorRow[], behaviors: readonly BehaviorRow[]): Iterable<Problem> {
  const { target, callsPerSecond, busy, queued, capacity, utilization = 0, turn } = actor
  const [name, subject] = [shown(actor.label), { kind: 'actor', target } as const]
  const all = behaviors.find(({ behavior }) => behavior === actor.behavior)
  // Each replica has a part of its behavior's calls.
  const copies = actors.filter(({ label }) => label === actor.label)
  const ofKey = copies.reduce((sum, one) => sum + one.callsPerSecond, 0)
  const share = all === undefined ? 0 : Math.min(1, ofKey / all.callsPerSecond)
  const isOneOfMany = all !== undefined && all.actors >= HOT_KEY.actors * copies.length && isKey(actor)
  // Every job of a queue calls its limiter, which therefore always has a large share.
  const isLimiter = 'key' in target && isLimiterKey(target.key)
  const rate = `${Math.round(callsPerSecond)} calls a second`
  if (callsPerSecond >= HOT_KEY.callsPerSecond && share >= HOT_KEY.share && isOneOfMany && !isLimiter)
    yield warning(
      'hot-actor',
      `${name} is hot: it gets ${rate}, ${percent(share)} of all calls of ${actor.behavior}`,
      subject,
    )
  else if (busy >= HOT_BUSY)
    yield warning('hot-actor', `${name} is hot: ${rate} take ${percent(busy)} of a thread`, subject)

  if (queued >= capacity * FULL_MAILBOX.share)
    yield error('full-mailbox', `The mailbox of ${name} holds ${queued} of ${capacity} messages`, subject)
  else if (utilization >= FULL_MAILBOX.share)
    yield error('full-mailbox', `${name} is far behind: ${queued} messages wait in its mailbox`, subject)
  else if (queued >= FULL_MAILBOX.minMessages && queued >= callsPerSecond * FULL_MAILBOX.backlogSeconds)
    yield warning('full-mailbox', `${queued} messages wait for ${name}, which handles ${rate}`, subject)
  else if (turn !== null && turn.ms >= LONG_TURN_MS && queued > 0)
    yield warning(
      'long-turn',
      `${name} has been in ${turn.handler} for ${duration(turn.ms)}, while ${queued} wait`,
      subject,
    )
}

function ofLock({ server, lock, holders, waiters, waiterCount }: LockRow): Problem | undefined {
  const heldMs = Math.max(0, ...holders.map(({ ageMs }) => ageMs))
  if (waiterCount === 0 || Math.max(heldMs, waiters[0]!.ageMs) < LOCK_WAIT_MS) return undefined
  const held = holders.length === 0 ? 'is not granted' : `has been held for ${duration(heldMs)}`
  const waiting = waiterCount === 1 ? '1 request waits' : `${waiterCount} requests wait`
  return warning('held-lock', `The lock ${shown(lock)} ${held}, and ${waiting}`, { kind: 'lock', server, lock })
}

function ofRun({ group, key, reason }: StuckRun): Problem {
  const what = `The run ${shown(`${group}/${key}`)} is stuck`
  return error('stuck-run', reason === null ? what : `${what}: ${shown(reason)}`, { kind: 'run', group, key })
}

function ofStoredGroup(group: string, spawned: readonly TroubleWire[]): Problem | undefined {
  if (spawned.some(one => one.group === group)) return undefined
  const alike = spawned.find(one => withoutWrappers(one.group) === withoutWrappers(group))
  const cause = alike === undefined ? 'If its behavior was renamed' : `If ${shown(alike.group)} has taken its place`
  const advice = `${cause}, spawn that with { name: '${shown(group)}' }. If no program needs these keys, forget them.`
  const text = `The store has keys of ${shown(group)}, which no node has spawned`
  return warning('unspawned-group', text, { kind: 'group', group, isStored: true }, advice)
}

function ofMessage({ group, key, name, kind, handler, tries, error: why }: MessageRow): Problem {
  const what = `The ${kind} ${handler ?? ''} for ${shown(key === '' ? group : `${group}/${key}`)}`
  const text = `${what} has failed ${tries === 1 ? 'once' : `${tries} times`}: ${shown(why ?? '')}`
  const advice = "It holds up its sender's later tells to this key, until it succeeds or you discard it."
  return warning('failing-message', text, { kind: 'message', group, key, name }, kind === 'tell' ? advice : null)
}

function ofReader({ reader, event, lag, error: why, failing }: ReaderRow): Problem | undefined {
  const [name, subject] = [`The reader ${shown(reader)} of ${event}`, { kind: 'reader', reader } as const]
  const advice = failing && `To set it aside, run: troupe discard --key= '${shown(failing.reader)}' ${failing.number}`
  if (why !== null) return warning('lagging-reader', `${name} is held up: ${shown(why)}`, subject, advice ?? null)
  return (lag ?? 0) > MAX_READER_LAG ? warning('lagging-reader', `${name} is ${lag} behind`, subject) : undefined
}

/** The key of a replicated actor is part of its group's name. */
const isKey = ({ target, label }: ActorRow): boolean =>
  'key' in target || (target.actor === label && label.includes('/'))
