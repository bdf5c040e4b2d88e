// The open requests of one replica: turns clients' calls into proposals, and the log's outcomes into responses.
//
// Invariants:
// - A request gets at most one response. The responses of a turn go to each client in one message.
// - No reply of a diverged state reaches a client.
// - Only one call with a given idempotency key is in progress.
import type { AnyRef, Ran, Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import type { Replica } from '../../log/replica.ts'
import type { Call, Outcome } from '../../log/replica-events.ts'
import { NO_SESSION } from '../../log/state-machine.ts'
import type { Costs } from '../client/window.ts'
import { GroupRefused } from '../group-errors.ts'
import type { CheckedMachine } from '../machine/checked-machine.ts'
import type { GroupMachine } from '../machine/machine.ts'
import type { StateRepair } from '../machine/state-repair.ts'
import type { NumberedKey, ReplicaClient, ReplicaEndpoint, ReplicaResponse } from '../replica-messages.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import type { ReplicaPort } from './replica-port.ts'

interface Deps {
  readonly spec: ReplicaSpec
  readonly port: ReplicaPort
  readonly replica: Replica<Sealed, Sealed>
  readonly machine: GroupMachine
  readonly checked: CheckedMachine
  readonly repair: StateRepair
  readonly costs: Costs
}
interface ClientRequest {
  readonly client: Ref<ReplicaClient>
  readonly what: ReplicaResponse[0]
  readonly number: number
  readonly session: number | undefined
  readonly key: string | undefined
  /** The stored answer to a repeated call, or a refusal. If set, it is returned and the call is not applied. */
  readonly answer: Sealed | undefined
}
const NO_KEYS: readonly NumberedKey[] = []
export type Done = (outcome: Outcome<Sealed>) => void

export class ClientRequests {
  readonly #deps: Deps
  readonly #pending = new Map<number, ClientRequest | Done>()
  /** The ids of the requests that wait to be applied, by idempotency key. */
  readonly #keyed = new Map<string, number>()
  #lastId = 0
  /** The calls that wait to be proposed, in order. The driver takes them from here. */
  readonly calls: Call<Sealed>[] = []
  /** The responses to send at the end of this turn, by client id. */
  #responses = new Map<string, { readonly client: Ref<ReplicaClient>; readonly all: ReplicaResponse[] }>()

  constructor(deps: Deps) {
    this.#deps = deps
  }

  /** Records a client's request, and returns the id under which the log will report its outcome. */
  add(
    client: Ref<ReplicaClient>,
    what: ReplicaResponse[0],
    number: number,
    session?: number,
    key?: string,
    answer?: Sealed,
  ): number {
    this.#pending.set(++this.#lastId, { client, what, number, session, key, answer })
    return this.#lastId
  }
  /** Records a request of the replica itself, and returns its id. */
  addOwn(done: Done): number {
    this.#pending.set(++this.#lastId, done)
    return this.#lastId
  }
  ownCall(command: Sealed, done?: Done): Call<Sealed> {
    return { id: done === undefined ? 0 : this.addOwn(done), session: NO_SESSION, number: 0, answered: 0, command }
  }

  submit(
    client: Ref<ReplicaClient>,
    session: number,
    answered: number,
    first: number,
    commands: readonly (Sealed | undefined)[],
    keys: readonly NumberedKey[] = NO_KEYS,
  ): void {
    const { checked, machine } = this.#deps
    if (machine.actor.missingInitArgumentReason !== undefined)
      machine.recoverInitArgumentFromLog(commands.filter(command => command !== undefined))
    const { missingInitArgumentReason } = machine.actor
    let next = 0
    let isWaiting = false
    for (const [at, command] of commands.entries()) {
      const number = first + at
      if (checked.divergence !== undefined) this.#submitDiverged(client, session, answered, number, command)
      else if (missingInitArgumentReason !== undefined && this.#deps.replica.isLeading) {
        // Until a spawn supplies the actor's init argument, asks are refused, and a tell and all calls behind it wait.
        const read = command && machine.read(command)
        isWaiting ||= read?.[0] === 'once' || (read?.[0] === 'call' && !read[4])
        const error = new GroupRefused(`${this.#deps.spec.group}: ${missingInitArgumentReason}`, false, 'no')
        const refusal = read?.[0] === 'call' ? machine.seal({ error }) : undefined
        const id = this.add(client, 'call', number, session, undefined, refusal)
        if (isWaiting) this.reply(id, { kind: 'full' })
        else this.calls.push({ id, session, number, answered, command: refusal ? undefined : command })
      } else if (next < keys.length && keys[next]![0] === number)
        this.#submitKeyed(client, session, answered, command, keys[next++]!)
      else this.calls.push({ id: this.add(client, 'call', number, session), session, number, answered, command })
    }
  }
  /**
   * Handles a call to a replica whose state has diverged. While a repair is possible, the client must retry. After
   * that, an ask is refused, and a tell is appended to the log to take effect when the group opens again.
   */
  #submitDiverged(
    client: Ref<ReplicaClient>,
    session: number,
    answered: number,
    number: number,
    command?: Sealed,
  ): void {
    const refusal = this.#refusal('no')
    const id = this.add(client, 'call', number, session, undefined, refusal)
    if (refusal === undefined) return this.reply(id, { kind: 'full' })
    const read = command && this.#deps.machine.read(command)
    const isAsked = read === undefined || read[0] === 'begin' || (read[0] === 'call' && read[4])
    this.calls.push({ id, session, number, answered, command: isAsked ? undefined : command })
  }
  #refusal(ran: Ran): Sealed | undefined {
    const text = this.#deps.repair.refusal(this.#deps.port.now())
    return text === undefined ? undefined : this.#deps.machine.seal({ error: new GroupRefused(text, false, ran) })
  }
  /** Replaces a reply from a diverged state with a refusal, or with an outcome that makes the client retry. */
  #withoutState(outcome: Outcome<Sealed>): Outcome<Sealed> {
    if (outcome.kind !== 'done' && outcome.kind !== 'read') return outcome
    const reply = this.#refusal(outcome.kind === 'read' ? 'no' : 'unknown')
    // a write gets 'unknown', as 'full' would tell the client that the call is not in the log
    if (reply === undefined) return { kind: outcome.kind === 'read' ? 'full' : 'unknown' }
    return { ...outcome, reply }
  }
  /**
   * Submits a call with an idempotency key. If it is a repeat, or may have run before, its number is skipped in the log
   * so that it does not run.
   */
  #submitKeyed(
    client: Ref<ReplicaClient>,
    session: number,
    answered: number,
    command: Sealed | undefined,
    [number, key, age, digest, softDigest]: NumberedKey,
  ): void {
    const { keyed } = this.#deps.machine
    const before = this.#pending.get(this.#keyed.get(key) ?? 0) as ClientRequest | undefined
    const isOther = before !== undefined && (before.client.id !== client.id || before.number !== number)
    const decision = keyed.decide({ key, age, digest, softDigest }, this.#deps.replica.logTime(this.#deps.port.now()))
    const answer = decision.action === 'refuse' ? this.#deps.machine.seal({ error: decision.error }) : keyed.find(key)
    const id = this.add(client, 'call', number, session, key, answer)
    // make the client retry: a call with this key may be in progress, here or under an earlier leader
    if (isOther || this.#deps.replica.isCatchingUp) return this.reply(id, { kind: 'full' })
    if (decision.action === 'replay' && decision.warning)
      this.#deps.port.log('warn', `${this.#deps.spec.group}: ${decision.warning}`)
    const isNew = decision.action === 'run'
    if (isNew) this.#keyed.set(key, id)
    this.calls.push({ id, session, number, answered, command: isNew ? command : undefined })
  }

  reply(id: number, outcome: Outcome<Sealed>): void {
    const asked = this.#pending.get(id)
    if (asked === undefined) return
    this.#pending.delete(id)
    if (typeof asked === 'function') return asked(outcome)
    const { client, what, number, session, key, answer } = asked
    if (key !== undefined && this.#keyed.get(key) === id) this.#keyed.delete(key)
    if (this.#deps.checked.divergence !== undefined) outcome = this.#withoutState(outcome)
    if (answer !== undefined && outcome.kind === 'skipped') outcome = { kind: 'done', reply: answer }
    let batch = this.#responses.get(client.id)
    if (batch === undefined) this.#responses.set(client.id, (batch = { client, all: [] }))
    batch.all.push(session === undefined ? [what, number, outcome] : [what, number, outcome, session])
  }
  sendResponses(self: AnyRef): void {
    if (this.#responses.size === 0) return
    const { member } = this.#deps.spec
    const { leader } = this.#deps.replica
    const next = leader === member ? self : leader === undefined ? undefined : this.#deps.port.peer(leader)
    const [{ incarnation }, write, read] = [this.#deps.port, this.#deps.costs.write.ms, this.#deps.costs.read.ms]
    for (const { client, all } of this.#responses.values()) {
      if (write === undefined && read === undefined)
        client.tell.answers(incarnation, next as Ref<ReplicaEndpoint> | undefined, all)
      else
        client.tell.answers(incarnation, next as Ref<ReplicaEndpoint> | undefined, all, false, undefined, write, read)
    }
    this.#responses = new Map()
  }
}
