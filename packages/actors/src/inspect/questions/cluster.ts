// Sends an inspector's questions to the nodes and threads of a cluster, and sorts what comes back.
//
//   inspector ──▶ hub ══ link ══▶ hub of each node ──▶ the probe of each thread that is not blocked
//
// Invariants:
// - It needs only the hub, or in a process that is no node an agent of its own. So it works on any thread.
// - Each question has a timeout. A question for all threads lists those that have not answered, and rejects only if
//   this node has closed or was expelled.
import { threadId } from 'node:worker_threads'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { RELEASE, troupeVersion } from '../../core/peers/release.ts'
import type { HubQuestions, MembersWire, MemberWire } from '../../runtime/hub/inspection.ts'
import { type Answer, answerOf, Endpoint, type Failure, HUB_ENDPOINT } from '../../runtime/inspection/endpoint.ts'
import { NodeAgent, type ThreadAnswerWire } from '../../runtime/inspection/node-agent.ts'
import { Clock } from '../../runtime/lanes/clock.ts'
import type { SharedSystem } from '../../runtime/threads/shared-system.ts'
import { describePlace, InspectError, type InspectErrorCode } from '../api.ts'
import type { ProbeQuestions } from '../probe/probe.ts'
import { SharedResults } from './shared-results.ts'
import { withoutLogins } from '../value-text.ts'
import type { Unanswered } from '../views.ts'

/** The node name of a process that is no node. */
const LOCAL = 'local'
/** How long a thread may take to answer. The first answer includes loading the probe. */
const THREAD_TIMEOUT_MS = 3_000
/** What a node gets on top of that, to survey its threads and to pass the answers on. */
const NODE_TIMEOUT_MS = 1_500
/** How long a node may take that this one suspects. */
const SUSPECT_TIMEOUT_MS = 500
const MAX_MEMBERS_AGE_MS = 100

export type ProbeQuestion = keyof ProbeQuestions
export type ArgsOf<Q extends ProbeQuestion> = Parameters<ProbeQuestions[Q]> extends [infer Args] ? Args : null
export type AnswerTo<Q extends ProbeQuestion> = Awaited<ReturnType<ProbeQuestions[Q]>>

/** A thread of the cluster: its node's name, and its logical number. */
export interface ThreadPlace {
  readonly node: string
  readonly thread: number
}
export interface Gathered<T> {
  readonly answers: readonly (ThreadPlace & { readonly value: T })[]
  readonly unanswered: readonly Unanswered[]
  /** All threads of the nodes that have answered, silent ones too. */
  readonly threads: readonly (ThreadAnswerWire & { readonly node: string })[]
}

let clustersOfThread = 0

export class Cluster {
  readonly shared: SharedSystem
  readonly clock: Clock
  /** The name of this process's node. */
  readonly node: string
  readonly endpoint: Endpoint
  readonly #agent: NodeAgent | undefined
  readonly #members = new SharedResults(MAX_MEMBERS_AGE_MS)
  /** By id: when this inspector has first seen that a node has ended. */
  #endedAt = new Map<string, number>()
  isClosed = false

  constructor(shared: SharedSystem) {
    this.shared = shared
    this.node = shared.node === undefined ? LOCAL : nameOf(shared.node.id)
    this.endpoint = new Endpoint(shared, `inspector ${threadId}.${++clustersOfThread}`, () => undefined)
    this.clock = new Clock(shared.origin)
    this.#agent = shared.node === undefined ? new NodeAgent(shared) : undefined
  }

  /**
   * The nodes as this one knows them, itself first. Of those that have ended, only the last of each name. Rejects with
   * InspectError once this node is expelled.
   */
  members(): Promise<MembersWire> {
    const id = this.shared.node?.id ?? ''
    const self: MemberWire = {
      id,
      node: this.node,
      state: 'up',
      why: '',
      zone: '',
      release: RELEASE.number,
      votes: true,
    }
    if (this.#agent !== undefined) return Promise.resolve({ majority: true, members: [self], expelled: null })
    return this.#members.get('', async () => {
      const answer = await this.tryNode(self, 'members', null, THREAD_TIMEOUT_MS)
      if (!('value' in answer)) throw errorOf(answer, `node ${this.node}`)
      const { majority, members, expelled } = answer.value
      if (expelled !== null)
        throw new InspectError('unreachable', `node ${this.node} was expelled (${expelled}): ask another node`)
      this.#endedAt = new Map(
        members.filter(hasEnded).map(one => [one.id, this.#endedAt.get(one.id) ?? performance.now()]),
      )
      const newestFirst = members.toSorted(
        (a, b) => Number(hasEnded(a)) - Number(hasEnded(b)) || (a.id < b.id ? 1 : -1),
      )
      const named = [...Map.groupBy(newestFirst, ({ node }) => node).values()].map(([first]) => first!)
      const rank = (member: MemberWire): number => (member.id === id ? 0 : hasEnded(member) ? 2 : 1)
      return { majority, expelled, members: named.toSorted((a, b) => rank(a) - rank(b) || (a.node < b.node ? -1 : 1)) }
    })
  }
  /** Returns the ids of the nodes whose end was first seen before a time of `performance.now()`. */
  endedBefore(time: number): Set<string> {
    return new Set(this.#endedAt.keys().filter(id => this.#endedAt.get(id)! < time))
  }
  async living(): Promise<MemberWire[]> {
    return (await this.members()).members.filter(member => !hasEnded(member))
  }
  /** Returns the living node of a name. */
  async member(node: string): Promise<MemberWire> {
    const living = await this.living()
    const member = living.find(one => one.node === node)
    if (member !== undefined) return member
    const ended = (await this.members()).members.find(one => one.node === node)
    if (ended !== undefined)
      throw new InspectError('not-found', `node ${node} ${ended.state === 'left' ? 'has left' : 'is down'}`)
    throw new InspectError(
      'not-found',
      `there is no node '${node}'; there are ${living.map(one => one.node).join(', ')}`,
    )
  }

  /** Asks the hub of a node. */
  async tryNode<Q extends keyof HubQuestions>(
    { id, state, release }: MemberWire,
    name: Q,
    args: HubQuestions[Q]['args'],
    withinMs = NODE_TIMEOUT_MS,
  ): Promise<Failure | { readonly value: HubQuestions[Q]['value'] }> {
    if (this.isClosed) throw new InspectError('unreachable', 'the system is closed')
    const timeoutMs = state === 'suspect' ? SUSPECT_TIMEOUT_MS : withinMs
    const question = { name, args, timeoutMs }
    const answer: Answer = await (this.#agent === undefined
      ? this.endpoint.ask(HUB_ENDPOINT, { name: id, args: question, timeoutMs: timeoutMs + NODE_TIMEOUT_MS })
      : answerOf(() => this.#agent!.answer(question)))
    if (name !== 'threads' || !('value' in answer)) return withVersion(answer, release) as never
    const threads = answer.value as readonly ThreadAnswerWire[]
    return { value: threads.map(one => ({ ...one, answer: withVersion(one.answer, release) })) }
  }

  /** Asks all threads of all nodes, or of the one that is named. */
  async askAll<Q extends ProbeQuestion>(name: Q, args: ArgsOf<Q>, only?: string): Promise<Gathered<AnswerTo<Q>>> {
    const known = (await this.members()).members.filter(({ node }) => only === undefined || node === only)
    if (known.length === 0) await this.member(only!) // throws, and names the nodes
    const members = known.filter(member => !hasEnded(member))
    const question = { name, args, timeoutMs: THREAD_TIMEOUT_MS }
    const unanswered: Unanswered[] = []
    const ofNodes = members.map(async member => {
      const { node } = member
      const answer = await this.tryNode(member, 'threads', { question }, THREAD_TIMEOUT_MS + NODE_TIMEOUT_MS)
      if ('value' in answer) return answer.value.map(one => ({ ...one, node }))
      unanswered.push(unansweredOf(node, null, answer))
      return []
    })
    const threads = (await Promise.all(ofNodes)).flat()
    const answers = threads.flatMap(({ node, thread, answer }) => {
      if ('value' in answer) return [{ node, thread, value: answer.value as AnswerTo<Q> }]
      unanswered.push(unansweredOf(node, thread, answer))
      return []
    })
    return { answers, unanswered, threads }
  }

  /** Asks one thread. Rejects with InspectError. */
  async askOne<Q extends ProbeQuestion>(
    place: ThreadPlace,
    name: Q,
    args: ArgsOf<Q>,
    timeoutMs = THREAD_TIMEOUT_MS,
  ): Promise<AnswerTo<Q>> {
    await this.member(place.node)
    const answer = await this.tryOne(place, name, args, timeoutMs)
    if ('value' in answer) return answer.value
    throw errorOf(answer, describePlace(place.node, place.thread))
  }
  async tryOne<Q extends ProbeQuestion>(
    { node, thread }: ThreadPlace,
    name: Q,
    args: ArgsOf<Q>,
    timeoutMs = THREAD_TIMEOUT_MS,
  ): Promise<Failure | { readonly value: AnswerTo<Q> }> {
    const member = (await this.living()).find(one => one.node === node)
    if (member === undefined) return { code: 'unreachable', message: 'its node has gone' }
    const asked = { question: { name, args, timeoutMs }, only: thread }
    const answer = await this.tryNode(member, 'threads', asked, timeoutMs + NODE_TIMEOUT_MS)
    if (!('value' in answer)) return answer
    return (answer.value[0]?.answer ?? { code: 'unreachable', message: 'it does not run' }) as never
  }

  /** Forgets what is known of the members, after an action. */
  refresh(): void {
    this.#members.clear()
  }
  close(): void {
    this.isClosed = true
    this.#agent?.close()
    this.endpoint.close()
  }
}

/** Names the release of a node as the reason why it does not know a question. */
function withVersion(answer: Answer, release: number): Answer {
  if ('value' in answer || answer.code !== 'old-release') return answer
  return { ...answer, message: `it runs Troupe ${troupeVersion(release)}, which is too old for this; upgrade it` }
}

export const hasEnded = ({ state }: Pick<MemberWire, 'state'>): boolean => state === 'down' || state === 'left'

const SILENCES: readonly string[] = ['blocked', 'unreachable', 'timeout', 'old-release'] satisfies Unanswered['why'][]

export function unansweredOf(node: string, thread: number | null, { code, message }: Failure): Unanswered {
  const why = SILENCES.includes(code) ? (code as Unanswered['why']) : 'failed'
  return { node, thread, why, detail: withoutLogins(message) }
}

export function errorOf({ code, message, isInDoubt }: Failure, who: string): InspectError {
  if (SILENCES.includes(code)) return new InspectError('unanswered', `${who} did not answer: ${message}`)
  if (isInDoubt === true) return new InspectError('unanswered', withoutLogins(message))
  const known: InspectErrorCode = code === 'not-found' || code === 'bad-request' ? code : 'failed'
  return new InspectError(known, withoutLogins(message))
}
