// Carries out the page's orders on the cluster, and measures what each of them costs.
//
// Invariants:
// - Changes run one after the other. A node that is lost without an order counts as a change, too.
// - Every number of a line is measured. The pause is the longest time that an airport took to answer during the change,
//   and the losses come from a comparison with the plain reduce after it.
// - A change that fails, or does not settle in time, says so in its line. The next one can then start, and first
//   completes the nodes, so that it cannot cost the replicas their majority.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Ref, TroupeError } from '@troupe/actors'
import type { Cluster, LostNode, Running } from '../durable/cluster.ts'
import type { Counters } from '../durable/counters.ts'
import { type DurableTraffic, isPlaced, movedBetween, type Survey } from '../durable/traffic.ts'
import { isLossError, lossError } from '../faults/losses.ts'
import { FIRST_NODE, nodeName } from '../faults/processes.ts'
import { counted } from '../output/report.ts'
import type { Checker } from './checker.ts'
import type { Show } from './display.ts'
import { describeLosses, duration, type Logbook } from './logbook.ts'
import type { Order } from './orders.ts'
import { leaderOf, type ReplicaSet } from './replica-set.ts'
import type { Tally } from './tally.ts'
import type { tower } from './tower.ts'

export interface OperatorDeps {
  readonly cluster: Cluster
  readonly running: Running
  readonly traffic: DurableTraffic
  readonly checker: Checker
  readonly replicaSet: ReplicaSet
  readonly counters: Counters
  readonly tally: Tally
  readonly logbook: Logbook
  readonly tower: Ref<typeof tower>
  readonly show: Show
}

interface Change {
  /** The change's line while it runs, and afterwards. */
  readonly doing: string
  readonly done: string | Promise<string>
  readonly act: (signal: AbortSignal) => Promise<void>
  /** Where the airports were, if the change has already happened. */
  readonly before?: Survey
  /** For how long they were silent before the change was noticed, and until they had all answered again. */
  readonly firstPauseMs?: Promise<number>
  /** Says what has become of the airports. By default it counts those that moved. */
  readonly effect?: (before: Survey) => string
  /** One more sentence for the line. */
  readonly remark?: () => Promise<string>
}

/** The worker thread that hangs. */
const HUNG_THREAD = 1
const SURVEY_PAUSE_MS = 200
/** A change has settled when no shard has got a new owner for this long. */
const SETTLED_AFTER_MS = 800
/** How long the last acknowledged addition may take to reach this node's copy of the available counter. */
const MERGE_DELAY_MS = 500
const CHANGE_TIMEOUT_MS = 90_000

export class Operator {
  readonly #deps: OperatorDeps
  readonly #failure = Promise.withResolvers<never>()
  #queue: Promise<void> = Promise.resolve()
  #queued = 0
  /** Removes the lines of the changes that have failed. A change that settles has repaired what they have left. */
  readonly #unfinished: ((outcome: null) => void)[] = []
  /** What the running change waits for, in words for its line. */
  #awaited = ''
  /** How many additions the available counter had acknowledged to a node when it was cut off. */
  #addedBeforeCut = 0

  constructor(deps: OperatorDeps) {
    this.#deps = deps
  }

  /** Rejects if the cluster has lost so many nodes that it cannot be repaired. */
  get failed(): Promise<never> {
    return this.#failure.promise
  }

  order(order: Order): void {
    this.#enqueue(() => this.#changeFor(order))
  }

  /** Repairs the cluster after the loss of a node, as when somebody kills or stops it from a terminal. */
  lost({ node, since, fate }: LostNode): void {
    const { cluster, replicaSet, traffic, tower } = this.#deps
    if (!replicaSet.hasMajorityOn(cluster.connected))
      return this.#failure.reject(lossError({ text: `without ${node}, the runways' replicas have no majority` }))
    tower.tell.changing()
    const before = traffic.lastSurvey
    const firstPauseMs = Promise.allSettled([traffic.survey()]).then(() => performance.now() - since)
    const act = (signal: AbortSignal): Promise<void> => this.#fitReplicas(signal)
    this.#showNodes()
    this.#enqueue(async () => ({ doing: `${node} does not answer`, done: fate, before, firstPauseMs, act }))
  }

  #enqueue(plan: () => Promise<Change>): void {
    const { cluster, tower } = this.#deps
    this.#queued++
    this.#queue = this.#queue.then(async () => {
      await this.#run(await plan())
      this.#showNodes()
      if (--this.#queued === 0) tower.tell.changed(cluster.names, cluster.cutOff)
    })
    this.#queue.catch(() => {}) // only a system that has closed makes it reject
  }

  async #changeFor(order: Order): Promise<Change> {
    const { cluster } = this.#deps
    switch (order) {
      case 'grow':
        return this.#grow(firstFreeName(cluster.names))
      case 'shrink':
        return this.#shrink(cluster.names.at(-1)!)
      case 'kill':
        return this.#kill(await this.#victim())
      case 'hang':
        return this.#hang(await this.#victim())
      case 'cut':
        return this.#cut(await this.#victim())
      case 'heal':
        return this.#heal(cluster.cutOff!)
    }
  }

  /** Picks the node whose loss hurts most: the runways' leader, unless that node serves the page. */
  async #victim(): Promise<string> {
    const leader = await this.#leader()
    return leader === undefined || leader === FIRST_NODE ? this.#deps.cluster.names.at(-1)! : leader
  }
  #leader(): Promise<string | undefined> {
    return leaderOf(this.#deps.running.runways).catch(() => undefined)
  }

  #grow(node: string): Change {
    return { doing: `Starting ${node}`, done: `Added ${node}`, act: signal => this.#add(node, signal) }
  }
  async #add(node: string, signal: AbortSignal): Promise<void> {
    await this.#waitFor(`${node} to start`, this.#deps.cluster.add(node))
    this.#showNodes()
    await this.#equipNodes(signal)
  }
  /** Gives the nodes their replicas and counters, as far as they lack them. */
  async #equipNodes(signal: AbortSignal): Promise<void> {
    const { cluster, replicaSet } = this.#deps
    await this.#fitReplicas(signal)
    await this.#waitFor('the counters', cluster.startCounting(replicaSet.nodes))
  }

  #shrink(node: string): Change {
    const { cluster } = this.#deps
    const act = async (signal: AbortSignal): Promise<void> => {
      const others = cluster.names.filter(name => name !== node)
      await this.#fitReplicas(signal, others)
      await this.#waitFor(`${node} to leave`, cluster.remove(node))
    }
    return { doing: `Removing ${node}`, done: `Removed ${node}`, act }
  }

  #kill(node: string): Change {
    const act = async (signal: AbortSignal): Promise<void> => {
      await this.#deps.cluster.kill(node)
      this.#showNodes()
      await this.#fitReplicas(signal)
    }
    return { doing: `Killing ${node}`, done: `Killed ${node} by SIGKILL`, act }
  }

  #hang(node: string): Change {
    const act = async (signal: AbortSignal): Promise<void> => {
      await this.#waitFor('the watchdog', this.#deps.cluster.request(node, { do: 'hang', thread: HUNG_THREAD }))
      await this.#fitReplicas(signal)
    }
    const effect = ({ airports }: Survey): string => {
      const there = [...airports.values()].filter(each => each.node === node && each.thread === HUNG_THREAD)
      return `${counted(there.length, 'airport')} woke on a new thread`
    }
    return { doing: `A thread of ${node} is in an endless loop`, done: `Hung a thread of ${node}`, act, effect }
  }

  #cut(node: string): Change {
    const { cluster, tally } = this.#deps
    const act = async (): Promise<void> => {
      await cluster.cut(node)
      this.#addedBeforeCut = tally.acknowledgedTo(node)
      this.#showNodes()
    }
    return { doing: `Cutting ${node} off`, done: `Cut ${node} off`, act }
  }

  /** The others have declared the node down. So its process ends once it reaches them, and is started again. */
  #heal(node: string): Change {
    const { cluster, tally, counters, show } = this.#deps
    const taken = tally.acknowledgedTo(node) - this.#addedBeforeCut
    const act = async (signal: AbortSignal): Promise<void> => {
      show({ cutOff: null })
      await cluster.reconnect(node)
      await this.#add(node, signal)
    }
    const remark = async (): Promise<string> => {
      const { acknowledged } = tally
      await sleep(MERGE_DELAY_MS)
      const missing = acknowledged - (await counters.available.ask.read())
      if (missing > 0) return `The available counter lacks ${counted(missing, 'addition')}.`
      return `The available counter merged the ${counted(taken, 'addition')} that ${node} took alone.`
    }
    return { doing: 'Healing the network', done: `Healed the network, and ${node} rejoined`, act, remark }
  }

  #fitReplicas(signal: AbortSignal, nodes = this.#deps.cluster.connected): Promise<void> {
    return this.#waitFor('the replicas', this.#deps.replicaSet.fit(nodes, signal))
  }
  async #waitFor<T>(what: string, promise: Promise<T>): Promise<T> {
    this.#awaited = what
    const result = await promise
    this.#awaited = 'the airports'
    return result
  }
  #showNodes(): void {
    const { names, cutOff } = this.#deps.cluster
    this.#deps.show({ nodes: names, cutOff })
  }

  async #run(change: Change): Promise<void> {
    const complete = this.#deps.logbook.start(change.doing)
    const signal = AbortSignal.any([this.#deps.cluster.closing, AbortSignal.timeout(CHANGE_TIMEOUT_MS)])
    const timedOut = new Promise<never>((_, fail) => {
      signal.onabort = () =>
        fail(new Error(`after ${CHANGE_TIMEOUT_MS / 1_000} s it still waited for ${this.#awaited}`))
    })
    try {
      const outcome = await Promise.race([this.#measure(change, signal), timedOut])
      complete({ what: await change.done, ...outcome })
      for (const remove of this.#unfinished.splice(0)) remove(null)
    } catch (error) {
      const isTechnical = error instanceof TroupeError && !isLossError(error)
      const why = isTechnical ? 'the nodes could not carry it out' : (error as Error).message
      complete({ what: change.doing, cost: `It failed: ${why}.`, hasFailed: true })
      this.#unfinished.push(complete)
    }
  }

  async #measure(change: Change, signal: AbortSignal): Promise<{ cost: string; hasFailed: boolean }> {
    const { cluster, traffic, checker } = this.#deps
    const { act, effect, remark } = change
    if (change.before === undefined && cluster.cutOff === null) await this.#equipNodes(signal)
    const formerLeader = change.before === undefined ? await this.#leader() : undefined
    const before = change.before ?? (await traffic.survey())
    const acting = act(signal)
    const [{ after, pauseMs }] = await Promise.all([this.#watchUntilSettled(acting, signal), acting])
    const [check, leader] = await Promise.all([this.#waitFor('the flights in the air', checker.next()), this.#leader()])
    const airports = effect?.(before) ?? `${counted(movedBetween(before, after), 'airport')} moved`
    const pause = duration(Math.max(pauseMs, (await change.firstPauseMs) ?? 0))
    const sentences = [`${airports}, none paused longer than ${pause}, and ${describeLosses(check)}.`]
    if (remark !== undefined) sentences.push(await remark())
    else if (leader !== undefined && formerLeader !== undefined && leader !== formerLeader)
      sentences.push(`The runways elected ${leader}.`)
    return { cost: sentences.join(' '), hasFailed: check.differing > 0 }
  }

  /** Surveys the airports until the change is made, and all of them are where they will stay. */
  async #watchUntilSettled(acting: Promise<void>, signal: AbortSignal): Promise<{ after: Survey; pauseMs: number }> {
    const { traffic, running, cluster } = this.#deps
    let hasActed = false
    acting.finally(() => (hasActed = true)).catch(() => {}) // the caller gets the error
    let [pauseMs, placement, placedAt] = [0, '', 0]
    for (;;) {
      const after = await traffic.survey()
      pauseMs = Math.max(pauseMs, after.ms)
      const { owners } = await running.shards.ask.read()
      if (owners.join() !== placement) [placement, placedAt] = [owners.join(), performance.now()]
      const isQuiet = hasActed && performance.now() - placedAt >= SETTLED_AFTER_MS
      if (isQuiet && isPlaced(after, owners, cluster.connected)) return { after, pauseMs }
      await sleep(SURVEY_PAUSE_MS, undefined, { signal })
    }
  }
}

function firstFreeName(names: readonly string[]): string {
  for (let number = 2; ; number++) if (!names.includes(nodeName(number))) return nodeName(number)
}
