// The hub's part in inspection: it carries an inspector's questions to other nodes, and answers for its own node. The
// hub runs no code of users, so this works while any other thread is blocked. It is loaded at the first question.
//
// Invariant: a question is not queued for a node without a connection, so no action takes effect long after its
// timeout.
import type { MemberState } from '../membership/events.ts'
import { type Answer, answerOf, failure, OpenQuestions, type Question, valueOf } from '../inspection/endpoint.ts'
import { type AgentQuestions, NodeAgent } from '../inspection/node-agent.ts'
import type { Link } from '../net/link.ts'
import type { Links } from '../net/links.ts'
import type { Carrier, CarrierStatus } from '../net/transport.ts'
import type { SharedSystem } from '../threads/shared-system.ts'
import type { HubMembers } from './members.ts'
import { INSPECT, type InspectRecord, packRecord } from './records.ts'

/** What a hub answers, by the name of the question. These cross nodes, so the field names are fixed. */
export interface HubQuestions extends AgentQuestions {
  members: { args: null; value: MembersWire }
  carrier: { args: null; value: CarrierStatus | null }
  /** Declares the node with this id down. It may be the node that is asked. */
  down: { args: { id: string }; value: null }
}
export interface MembersWire {
  readonly majority: boolean
  readonly members: readonly MemberWire[]
  /** Why the node that answers is not a member any more. What it knows of the others is then out of date. */
  readonly expelled: string | null
}
export interface MemberWire {
  readonly id: string
  readonly node: string
  readonly state: MemberState
  readonly why: string
  readonly zone: string
  readonly release: number
  readonly votes: boolean
}

/** Larger answers are refused, as they would hold up the frames behind them. */
const MAX_ANSWER_BYTES = 8 * 2 ** 20

export interface HubInspectionDeps {
  readonly shared: SharedSystem
  readonly links: Links
  readonly carrier: Carrier | undefined
  /** Undefined until the node listens. */
  members(): HubMembers | undefined
}

export class HubInspection {
  readonly #deps: HubInspectionDeps
  readonly #agent: NodeAgent
  readonly #questions = new OpenQuestions()

  constructor(deps: HubInspectionDeps) {
    this.#deps = deps
    this.#agent = new NodeAgent(deps.shared)
  }

  /** Answers a question of a local inspector. `name` is the id of the node to ask, and `args` the question for it. */
  async fromInspector({ name: node, args }: Question): Promise<unknown> {
    const question = args as Question
    if (node === this.#deps.shared.node!.id) return await this.#answer(question)
    const link = this.#deps.links.get(node as never)
    if (link?.attached !== true) throw failure('unreachable', 'this node has no connection to it')
    if (link.full) throw failure('unreachable', 'the connection to it is full')
    return valueOf(await this.#questions.ask(question.timeoutMs, id => send(link, packRecord({ id, question }))))
  }

  async fromNode(link: Link, record: InspectRecord): Promise<void> {
    if ('answer' in record) return this.#questions.settle(record.id, record.answer)
    const reply = (answer: Answer): Uint8Array => packRecord({ id: record.id, answer })
    const bytes = reply(await answerOf(() => this.#answer(record.question)))
    if (link.over) return
    send(
      link,
      bytes.length <= MAX_ANSWER_BYTES ? bytes : reply({ code: 'too-large', message: 'its answer is too large' }),
    )
  }

  close(): void {
    this.#agent.close()
    this.#questions.close()
  }

  #answer(question: Question): unknown {
    const members = this.#deps.members()
    if (members === undefined) throw failure('unreachable', 'it is starting')
    switch (question.name) {
      case 'members':
        return members.describe() satisfies MembersWire
      case 'carrier':
        return this.#deps.carrier?.status()
      case 'down':
        // A node that expels itself has given up its lease before it answers.
        return members.step({ kind: 'declared', id: (question.args as HubQuestions['down']['args']).id })
      default:
        return this.#agent.answer(question)
    }
  }
}

function send(link: Link, bytes: Uint8Array): void {
  link.send(INSPECT, bytes)
  link.flush()
}
