// `checkHost`: joins, drains, kills and restarts simulated nodes while each of them calls a host's actors.
//
// Invariants:
// - The verdict rests on replies alone. Replicas and rolled-back turns run a handler again, which no caller can see.
// - Each run of a call leaves an entry with a random mark, so two marks for one call prove two runs.
// - Calls that overlap a kill, and those of a node that leaves, may fail, be lost or be reordered.
import { behavior } from '../api/behavior.ts'
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall, messageOf, type TroupeError } from '../core/errors.ts'
import { moduleAt } from '../hosting/pool-member.ts'
import { type SimulatedNodes, simulateNodes } from './simulation/nodes.ts'
import { Random } from './simulation/random.ts'
import type { Simulation } from './simulation/simulation.ts'

/** The options of `checkHost`. */
export interface HostCheckOptions {
  /** With `false`, the host need not keep a sender's order. @default true */
  readonly ordered?: boolean
}

const SAMPLE_KEYS = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay']
/** How long the tested host may take to answer after a node joins, leaves or is killed, and the polling interval. */
const [RECOVERY_MS, POLL_MS] = [60_000, 250]
/** The first pause between a node's test calls, and its growth, so that a slow recovery takes no thousands of calls. */
const [FIRST_PAUSE_MS, PAUSE_GROWTH] = [8, 1.06]
/** The pause before each node is killed, in which the tested host can replace the replicas lost in the last kill. */
const PAUSE_BEFORE_KILL_MS = 5_000
const MAX_SIMULATION_STEPS = 20_000_000

/** One execution of a call: the call's number, and a random value that tells it from a second execution. */
type RecordedCallExecution = readonly [call: number, mark: number]
const defineCallRecordingBehavior = () =>
  behavior(moduleAt(import.meta), {
    name: 'host check',
    state: (): Record<string, RecordedCallExecution[]> => ({}),
    handlers: {
      record(ctx, key: string, call: number): RecordedCallExecution {
        const entry = [call, ctx.random()] as const
        ;(ctx.state[key] ??= []).push(entry)
        return entry
      },
      entries: (ctx, key: string): RecordedCallExecution[] => ctx.state[key] ?? [],
    },
  })
type CallRecordingBehavior = ReturnType<typeof defineCallRecordingBehavior>
/** The behavior that records test calls. It is defined on first use, so that importing this module registers none. */
let recorder: CallRecordingBehavior | undefined

interface Recorder {
  readonly tell: { record(key: string, call: number): void }
  readonly ask: {
    record(key: string, call: number): Promise<RecordedCallExecution>
    entries(key: string): Promise<RecordedCallExecution[]>
  }
}
type OpenHost = (system: Simulation, behavior: CallRecordingBehavior) => Promise<unknown>

/** One simulated node that sends test calls, from its start until it leaves or is killed. */
interface SendingNode {
  readonly node: string
  readonly system: Simulation
  readonly at: (key: string) => Recorder
}
interface SentCall {
  readonly sender: SendingNode
  readonly key: string
  readonly kind: 'ask' | 'tell'
  readonly step: string
  /** True if the call must not be lost. False if it overlaps a kill, or the leave of the node that sent it. */
  isSafe: boolean
  error?: Partial<TroupeError>
  mark?: number
}

/**
 * Checks a host on simulated nodes: `await checkHost(1, (system, behavior) => system.spawn(myHost(behavior)))`. `open`
 * runs on each node that starts, and resolves with a ref or a group's handle. The host must recover from each change of
 * the nodes, keep a sender's order, fail and lose no call in a join or a leave, run none twice, and run none that fails
 * with `ran: 'no'`. Rejects with SimulationFailed, which names the seed, the call and the changes so far.
 */
export async function checkHost(seed: number, open: OpenHost, options: HostCheckOptions = {}): Promise<void> {
  checkOptions('checkHost', options, { ordered: 'boolean' })
  if (!Number.isSafeInteger(seed) || typeof open !== 'function')
    throw new InvalidCall('checkHost: pass a whole number as the seed, and a function that spawns the host')
  await simulateNodes(seed, cluster => new HostCheck(seed, cluster, open, options).run(), {
    steps: MAX_SIMULATION_STEPS,
  })
}

class HostCheck {
  readonly #seed: number
  readonly #cluster: SimulatedNodes
  readonly #open: OpenHost
  readonly #isOrdered: boolean
  readonly #random: Random
  readonly #senders = new Map<string, SendingNode>()
  /** All test calls that have been sent, indexed by their numbers. */
  readonly #calls: SentCall[] = []
  readonly #clusterChanges: string[] = []
  /** The number of the first test call after the last kill. This call and all later ones must still be recorded. */
  #firstCallAfterLastKill = 0

  constructor(seed: number, cluster: SimulatedNodes, open: OpenHost, { ordered = true }: HostCheckOptions) {
    this.#seed = seed
    this.#cluster = cluster
    this.#open = open
    this.#isOrdered = ordered
    this.#random = new Random(seed)
  }

  /** Runs the check. Each node leaves once and is killed once, so that each actor of the host meets both. */
  async run(): Promise<void> {
    const cluster = this.#cluster
    for (const node of cluster.names) await this.#start(node)
    await this.#step('d joins', () => this.#join('d'))
    for (const isKill of this.#shuffled([false, true])) {
      for (const node of this.#shuffled(cluster.names)) {
        const end = async (): Promise<unknown> => {
          const sender = this.#senders.get(node)
          this.#senders.delete(node)
          for (const call of this.#calls)
            if (call.sender === sender && call.step === this.#clusterChanges.at(-1)) call.isSafe = false
          return isKill ? cluster.kill(node) : await cluster.leave(node)
        }
        if (isKill) await cluster.system(node).sleep(PAUSE_BEFORE_KILL_MS)
        await this.#step(`${node} ${isKill ? 'is killed' : 'leaves'}`, end, isKill)
        await this.#step(`${node} restarts after its ${isKill ? 'kill' : 'leave'}`, () => this.#join(node))
      }
    }
  }
  #shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items]
    return items.map(() => rest.splice(this.#random.below(rest.length), 1)[0]!)
  }
  async #join(node: string): Promise<void> {
    await this.#cluster.join(node)
    await this.#start(node)
  }
  async #start(node: string): Promise<void> {
    const system = this.#cluster.system(node)
    const handle = (await this.#open(system, (recorder ??= defineCallRecordingBehavior())).catch((error: unknown) =>
      this.#fail(`could not be spawned on node ${node}: ${messageOf(error)}`),
    )) as Recorder & Partial<Pick<SendingNode, 'at'>>
    if ((handle?.at ?? handle?.ask) === undefined)
      throw new InvalidCall("checkHost: the function must resolve with a ref, or with a group's handle")
    this.#senders.set(node, { node, system, at: key => (handle.ask === undefined ? handle.at!(key) : handle) })
  }

  /** Changes the cluster while all nodes send, waits until all get answers again, and checks the recorded calls. */
  async #step(step: string, change: () => Promise<unknown>, isKill = false): Promise<void> {
    this.#clusterChanges.push(step)
    const [first, senders] = [this.#calls.length, [...this.#senders.values()]]
    const replies = new Map<SentCall, Promise<unknown>>()
    let isOver = false
    const send = async (sender: SendingNode): Promise<void> => {
      for (let pause = FIRST_PAUSE_MS; !isOver && this.#senders.get(sender.node) === sender; pause *= PAUSE_GROWTH) {
        const key = SAMPLE_KEYS[this.#random.below(SAMPLE_KEYS.length)]!
        for (let burst = 1 + this.#random.below(2); burst > 0; burst--) this.#send(sender, key, !isKill, replies)
        await sender.system.sleep(this.#random.unit() * Math.min(pause, POLL_MS))
      }
    }
    for (const sender of senders) send(sender).catch(() => {}) // its node has ended
    await senders[0]!.system.sleep(this.#random.unit() * 4 * FIRST_PAUSE_MS)
    await change()
    await this.#readAllKeysFromAllNodes()
    isOver = true
    const isRunning = ({ sender }: SentCall): boolean => this.#senders.get(sender.node) === sender
    await Promise.all([...replies].flatMap(([call, reply]) => (isRunning(call) ? [reply] : [])))
    if (isKill) this.#firstCallAfterLastKill = this.#calls.length
    // A host without ordering may answer a read before it has handled earlier calls, so give those time to arrive.
    if (!this.#isOrdered) await [...this.#senders.values()][0]!.system.sleep(8 * POLL_MS)
    for (const [sender, key, entries] of await this.#readAllKeysFromAllNodes())
      this.#checkRecordedCalls(sender, key, entries)
    for (const [number, { isSafe, error }] of this.#calls.entries())
      if (number >= first && isSafe && error !== undefined)
        this.#fail(
          `fails a call although no node was lost: ${this.#describeCall(number)} failed with ${messageOf(error)}`,
        )
  }
  #send(sender: SendingNode, key: string, isSafe: boolean, replies: Map<SentCall, Promise<unknown>>): void {
    const kind = this.#random.below(2) === 0 ? 'ask' : 'tell'
    const call: SentCall = { sender, key, kind, step: this.#clusterChanges.at(-1)!, isSafe }
    const number = this.#calls.push(call) - 1
    const send = async (): Promise<void> => {
      if (kind === 'tell') return sender.at(key).tell.record(key, number)
      const [, mark] = await sender.at(key).ask.record(key, number)
      if ((call.mark ??= mark) !== mark) call.mark = NaN // equal to no entry's mark, so the next check reports it
    }
    replies.set(
      call,
      send().catch((error: TroupeError) => (call.error = error)),
    )
  }
  /** Reads the recorded calls of each key from each node, and retries the reads that fail. */
  async #readAllKeysFromAllNodes(): Promise<(readonly [SendingNode, string, RecordedCallExecution[]])[]> {
    const read = async (
      sender: SendingNode,
      key: string,
    ): Promise<readonly [SendingNode, string, RecordedCallExecution[]]> => {
      const { system, node } = sender
      for (const until = system.now() + RECOVERY_MS; ; await system.sleep(POLL_MS)) {
        try {
          return [sender, key, await sender.at(key).ask.entries(key)]
        } catch (error) {
          if (system.now() < until) continue
          this.#fail(
            `does not recover: after ${RECOVERY_MS / 1_000} s, an ask from node ${node} to '${key}' still fails with ${messageOf(error)}`,
          )
        }
      }
    }
    return await Promise.all([...this.#senders.values()].flatMap(sender => SAMPLE_KEYS.map(key => read(sender, key))))
  }

  #checkRecordedCalls(reader: SendingNode, key: string, entries: readonly RecordedCallExecution[]): void {
    const latest = new Map<SendingNode, number>()
    for (const [number, mark] of entries) {
      const call = this.#calls[number]!
      if ((call.mark ??= mark) !== mark) this.#fail(`runs a call twice: ${this.#describeCall(number)}`)
      if (call.error?.ran === 'no')
        this.#fail(
          `says ran: 'no' of a call that ran: ${this.#describeCall(number)} failed with ${messageOf(call.error)}`,
        )
      if (!call.isSafe) continue
      const before = latest.get(call.sender) ?? -1
      if (this.#isOrdered && before > number)
        this.#fail(`breaks a sender's order: ${this.#describeCall(before)} ran before ${this.#describeCall(number)}`)
      latest.set(call.sender, number)
    }
    const present = new Set(entries.map(([number]) => number))
    for (const [number, call] of this.#calls.entries()) {
      if (number < this.#firstCallAfterLastKill || call.sender !== reader || call.key !== key) continue
      if (present.has(number) || call.error !== undefined) continue
      const lost = call.mark === undefined ? 'a call' : "an actor's state"
      this.#fail(`loses ${lost} although no node was lost: the actor has no record of ${this.#describeCall(number)}`)
    }
  }
  #describeCall(number: number): string {
    const { kind, sender, key, step } = this.#calls[number]!
    return `${kind} ${number} (from node ${sender.node} to '${key}', as ${step})`
  }
  #fail(what: string): never {
    const steps = ['a, b and c start', ...this.#clusterChanges].join(', ')
    throw new Error(`the host ${what}\nSo far: ${steps}.\nRepeat this run with checkHost(${this.#seed}, …).`)
  }
}
