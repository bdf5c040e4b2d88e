// Generates a program from a seed.
//
// Invariants:
// - No ask waits long enough to expire, and each backlog fits into the default deadline of SIGTERM. So no loss has an excuse.
// - Each program uses a random part of the kinds of steps. With all at once, few of them would meet.
import { Random } from '../../packages/paxos/test/fixtures/random.ts'
import { type Actor, HANG_MS, type Program, PUBLISHER, type Step, type Work } from './program.ts'

const GROUPS = ['sharded', 'persistent'] as const
const HOSTS = ['plain', 'plain', 'plain', ...GROUPS] as const
const WORK = ['count', 'sleep', 'throw', 'reject', 'refuse', 'after', 'pipe', 'tellChild', 'askFailingChild'] as const
const STEPS = ['tell', 'tell', 'tell', 'ask', 'follow', 'emit', 'emit', 'stop', 'move', 'pause', 'settle'] as const
const CLUSTER_STEPS = ['join', 'leave', 'block'] as const
const SLOW_STEPS = ['hang', 'idle', 'askEachOther'] as const
type StepKind = (typeof STEPS | typeof CLUSTER_STEPS | typeof SLOW_STEPS)[number]

/** Longer than the 5 s that an orderly end gives to caused messages, which a backlog must not count against. */
const MAX_BACKLOG_MS = 8_000
const MAX_BACKLOG_FOR_ASK_MS = 1_000
/** Tells to a child are caused messages, so they must fit into those 5 s. */
const MAX_CHILD_BACKLOG_MS = 1_000
/** Longer than the minute after which a persistent key sleeps. */
const IDLE_MS = 75_000
/** Longer than the 10 s after which a thread counts as blocked. */
const BLOCK_MS = 12_000

export const generate = (seed: number): Program => new Generator(seed).program()

class Generator {
  readonly #seed: number
  readonly #random: Random
  readonly #steps: Step[] = []
  /** By actor: the work that may still wait for it, in ms. */
  readonly #backlogs = new Map<string, number>()
  readonly #followers = new Set<string>()
  readonly #work: readonly (typeof WORK)[number][]
  #childBacklog = 0
  #actors: Actor[] = []
  #otherNodes: string[] = []
  #joined = 0

  constructor(seed: number) {
    this.#seed = seed
    this.#random = new Random(seed)
    this.#work = ['count', ...WORK.filter(() => this.#random.chance(0.5))]
  }

  program(): Program {
    const random = this.#random
    const nodes = this.#pick([0, 0, 0, 1, 2, 3])
    this.#otherNodes = ['b', 'c'].slice(0, Math.max(nodes - 1, 0))
    // Keys come in few clusters, as a group's 64 shards take ten times as long to simulate as all the rest.
    const hosts = nodes === 0 ? HOSTS : (['plain', random.chance(0.3) ? this.#pick(GROUPS) : 'plain'] as const)
    const actors = Array.from({ length: 1 + random.below(6) }, (_, n) => this.#actor(`actor${n}`, this.#pick(hosts)))
    this.#actors = actors
    const kinds: StepKind[] = [
      'tell',
      ...[...STEPS, ...(nodes > 0 ? CLUSTER_STEPS : [])].filter(() => random.chance(0.6)),
      ...SLOW_STEPS.filter(() => random.chance(0.08)),
    ]
    for (let left = 3 + random.below(25); left > 0 && this.#actors.length > 0; left--) this.#step(this.#pick(kinds))
    const end = this.#pick(nodes > 0 ? (['close', 'leave'] as const) : (['close', 'leave', 'sigterm'] as const))
    if (nodes > 0 && end === 'close') this.#endWithOwnTells()
    return { seed: this.#seed, nodes, actors, steps: this.#steps, end }
  }

  #actor(name: string, host: Actor['host']): Actor {
    // What `started` has set does not keep a persistent key awake, so such a key misses events by design.
    return { name, host, hasStartedHook: host !== 'persistent' && this.#random.chance(0.4) }
  }

  #step(kind: StepKind): void {
    const actor = this.#pick(this.#actors)
    switch (kind) {
      case 'tell':
        return this.#tell(actor, this.#workFor(actor))
      case 'ask':
        return this.#ask(actor, this.#workFor(actor))
      case 'follow':
        if (actor.hasStartedHook || this.#followers.has(actor.name)) return
        this.#followers.add(actor.name)
        return this.#ask(actor, { do: 'follow' })
      case 'hang':
        return this.#hang(actor)
      case 'askEachOther':
        return this.#askEachOther(actor, this.#pick(this.#actors))
      case 'stop':
        return this.#stop(actor)
      case 'move':
        return this.#move(actor)
      case 'join':
      case 'leave':
      case 'block':
        return this.#changeCluster(kind)
      case 'emit':
        return void this.#steps.push({ do: 'emit' })
      case 'pause':
        return void this.#steps.push({ do: 'sleep', ms: this.#pick([0, 1, 5, 20, 300]) })
      case 'settle':
        return this.#settle(6_000)
      case 'idle':
        return this.#settle(IDLE_MS)
    }
  }

  #workFor({ host }: Actor): Work {
    const kind = this.#pick(this.#work)
    switch (kind) {
      case 'sleep':
        return { do: kind, ms: this.#pick([1, 20, 200]) }
      case 'after':
        return { do: kind, ms: this.#pick([0, 10, 2_000, 65_000]) }
      case 'pipe':
        return { do: kind, ms: this.#pick([0, 10, 500]) }
      case 'tellChild':
        return host === 'persistent' ? { do: 'count' } : { do: kind, ms: this.#pick([0, 0, 10]) }
      case 'askFailingChild':
        return { do: host === 'persistent' ? 'reject' : kind }
      case 'count':
      case 'throw':
      case 'reject':
      case 'refuse':
        return { do: kind }
    }
  }

  #tell({ name }: Actor, work: Work): void {
    const times = this.#pick([1, 1, 3, 10, 30])
    if (this.#reserve(name, work, times)) this.#steps.push({ do: 'tell', actor: name, work, times })
  }

  #ask({ name }: Actor, work: Work): void {
    if ((this.#backlogs.get(name) ?? 0) > MAX_BACKLOG_FOR_ASK_MS) this.#settle(0)
    if (this.#reserve(name, work, 1)) this.#steps.push({ do: 'ask', actor: name, work })
  }

  /** Adds calls to the backlogs. Returns false if they do not fit. */
  #reserve(name: string, work: Work, times: number): boolean {
    const ms = work.do === 'sleep' ? work.ms : work.do === 'askFailingChild' ? 20 : 1
    const backlog = (this.#backlogs.get(name) ?? 0) + times * ms
    const childBacklog = this.#childBacklog + (work.do === 'tellChild' ? times * work.ms : 0)
    if (backlog > MAX_BACKLOG_MS || childBacklog > MAX_CHILD_BACKLOG_MS) return false
    this.#backlogs.set(name, backlog)
    this.#childBacklog = childBacklog
    return true
  }

  #hang(actor: Actor): void {
    this.#settle(6_000)
    this.#steps.push({ do: 'tell', actor: actor.name, work: { do: 'hang' }, times: 1 })
    this.#tell(actor, { do: 'count' })
    this.#settle(HANG_MS + 6_000)
  }

  #askEachOther(actor: Actor, other: Actor): void {
    if (actor === other) return
    this.#settle(6_000)
    this.#steps.push({ do: 'askEachOther', actor: actor.name, other: other.name })
    this.#settle(6_000)
  }

  /** A key gets further calls after its stop, and a plain actor does not. */
  #stop(actor: Actor): void {
    const isKey = actor.host !== 'plain'
    this.#steps.push({ do: 'stop', actor: actor.name, isAwaited: isKey || this.#random.chance(0.5) })
    this.#followers.delete(actor.name)
    if (!isKey) this.#actors = this.#actors.filter(other => other !== actor)
    else this.#ask(actor, { do: 'count' })
  }

  #move({ name, host }: Actor): void {
    const node = this.#pick([undefined, ...this.#otherNodes])
    this.#steps.push({ do: 'move', actor: host === 'plain' ? name : PUBLISHER, node, thread: this.#random.below(2) })
  }

  #changeCluster(kind: (typeof CLUSTER_STEPS)[number]): void {
    const isAwaited = this.#random.chance(0.5)
    if (kind === 'join') {
      if (this.#otherNodes.length >= 3) return
      const node = `new${++this.#joined}`
      this.#otherNodes.push(node)
      return void this.#steps.push({ do: 'join', node, isAwaited })
    }
    if (this.#otherNodes.length === 0) return
    const node = this.#pick(this.#otherNodes)
    if (kind === 'leave') {
      this.#otherNodes = this.#otherNodes.filter(other => other !== node)
      return void this.#steps.push({ do: 'leave', node, isAwaited })
    }
    this.#settle(6_000)
    this.#steps.push({ do: 'block', node, ms: BLOCK_MS })
    this.#settle(6_000)
  }

  /** A node that closes takes its actors' state along, so only the tells that it sends itself must still arrive. */
  #endWithOwnTells(): void {
    this.#settle(6_000)
    for (const actor of this.#actors) this.#tell(actor, this.#pick([{ do: 'count' }, { do: 'sleep', ms: 20 }] as const))
  }

  /** Sleeps until no backlog is left, and then for `ms`. */
  #settle(ms: number): void {
    this.#steps.push({ do: 'sleep', ms: Math.max(0, ...this.#backlogs.values()) + this.#childBacklog + ms })
    this.#backlogs.clear()
    this.#childBacklog = 0
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!
  }
}
