// Supervises the goroutines that an actor has given a `localName`. The list moves with the actor, and is part of its
// checkpoints. One name has a series of **runs**, each an ordinary goroutine on the thread where the actor was then.
//
// Invariants:
// - A name has at most one run. The next one starts when that has ended, or its thread is lost.
// - A run that ends by itself settles its name, unless it has failed and may restart. After any other end, a new one starts.
// - A start with `queue` has an entry of its own. The entries of one name run in the order of their starts.
// - The end of a run reaches the actor wherever it is. Until then, the run's thread keeps it for those who ask.
// - After a move, no run starts before `started` has had the chance to give it new arguments.
import type { Address } from '../actors/address.ts'
import { ActorRef } from '../actors/ref.ts'
import { findSourceToHost } from '../behaviors/by-name.ts'
import { allDefined, type BehaviorValue, body, source } from '../behaviors/definition.ts'
import { withoutQuery } from '../behaviors/evaluations.ts'
import type { Chan } from '../channels/channel.ts'
import { addSendableChannel, type Channel, End, Sender } from '../channels/ends.ts'
import { registerGoroutineSender, type SendableChannels } from '../channels/failed-senders.ts'
import { failIfAbandoned } from '../channels/moves/kept-senders.ts'
import type { Outcome } from '../channels/stream.ts'
import { ActorFault, ActorStopped, InvalidCall, MailboxFull, SystemClosed } from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { isWanted } from '../closing/recalled-services.ts'
import { objectsIn } from '../values/objects-in.ts'
import { restartDelayMs, windowMs } from '../supervision/strategy.ts'
import type { Cell } from '../turns/cell.ts'
import { type GoroutineRunOutcome, awaitGoroutineOutcome } from './succession.ts'
import type { GoroutineRunner } from './runner.ts'
import type { GoroutineValue } from './goroutine.ts'
import { closeMailbox, newMailbox, reasonOf, reportUnobserved } from './task.ts'
import { failAsksDuringRestart } from './task-cycle.ts'
import { type GoroutineThread, threadOf } from './thread.ts'

/** How many outcomes an actor keeps, besides those of the names that its `started` hook uses. */
const MAX_OUTCOMES = 100
/** For this long after a move no outcome is dropped, as `started` and the waiting tasks have yet to ask for them. */
const ARRIVAL_MS = 10_000

const MAX_COMPARED_VALUES = 10_000
/** The most starts that wait under one name. They move with the actor, and are part of its checkpoints. */
const MAX_QUEUED = 10_000
/** In the key of a queued start, this follows the name. */
const QUEUE_MARK = '\0queued '

export type GoroutineKind = 'job' | 'service'
/** What a call of `go` asks for. The goroutine is given by its name, as each node has its own modules. */
export type GoroutineSpec = readonly [
  goroutine: string,
  args: readonly unknown[],
  restart: boolean,
  file: string,
  kind: GoroutineKind,
]
/** A node of 0.8.0 may send a goroutine without a kind. It counts as a service, so a move cannot end it for good. */
export const withServiceAsDefaultKind = ([name, args, restart, file, kind]: GoroutineSpec): GoroutineSpec => [
  name,
  args,
  restart,
  file,
  kind ?? 'service',
]

/** Tells namesakes apart by their module's folder and file. The rest of its URL may differ between nodes. */
export const fileOf = (code: BehaviorValue): string => withoutQuery(code[source].url).split('/').slice(-2).join('/')

/** Returns a key that no other start has. The caller makes it, as its task must not wait for the actor's thread. */
export const uniqueKeyForQueuedGoroutine = ({ platform }: GoroutineThread, name: string): string =>
  name + QUEUE_MARK + platform.random().toString(36).slice(2) + platform.random().toString(36).slice(2)
export const nameIn = (key: string): string => key.split(QUEUE_MARK, 1)[0]!

/** The record of one name. It is sent to other nodes as it is. Only `outcome` and `isStopped` remain at the end. */
interface EntryWire {
  spec?: GoroutineSpec
  mailbox?: Channel
  run?: ActorRef | undefined
  isStopped?: boolean | undefined
  /** True if `run` has been stopped, and the name was used again before it had ended. */
  isRunObsolete?: boolean
  /** True if `spec` has other arguments than those with which `run` has started. */
  hasNewerArgs?: boolean
  outcome?: Outcome
}

export class SupervisedEntry {
  /** The name, or the key of a queued start. */
  readonly key: string
  readonly name: string
  /** The kind of the goroutine's latest run on this thread. Undefined before the first. */
  kind: GoroutineKind | undefined = undefined
  data: EntryWire
  /** Undefined until this thread has found the goroutine by its name. */
  code: GoroutineValue | undefined = undefined
  /** True if the latest run of `started` has used the name. */
  isOfStartedHook = false
  /** True while no run may start, because the actor has just arrived or is about to go. */
  isHeld = false
  /** True once a shutdown has started this service again (core/closing/recalled-services.ts). */
  isOnCall = false
  #inputs: Chan[] | undefined = undefined
  /** How many runs in a row have failed soon after their start, and when the latest run has started. */
  failures = 0
  startedAt = -Infinity
  streams: Chan[] = []
  /** The channels of `produce` among the arguments of the goroutine's latest run. */
  producedInputs: Chan[] = []
  cancelBackoff: (() => void) | undefined = undefined
  removeSender: (() => void) | undefined = undefined
  /** Set if a task waits. Resolves with undefined if the actor moves away first. */
  awaited: PromiseWithResolvers<Outcome | undefined> | undefined = undefined

  constructor(key: string, data: EntryWire) {
    this.key = key
    this.name = nameIn(key)
    this.data = data
    if (data.spec !== undefined) this.registerAsChannelSender()
  }
  /** Registers the goroutine as a sender of the channels in its arguments, even while queued or awaiting a restart. */
  registerAsChannelSender(): void {
    const given: SendableChannels = new Map()
    for (const object of objectsIn(this.data.spec![1])) addSendableChannel(given, object)
    this.removeSender?.()
    this.removeSender = registerGoroutineSender(given, this, 'supervised')
  }
  /** A run may learn only after its start that the mailbox was lost with a thread. That is no failure of its own. */
  get restarts(): boolean {
    return this.data.spec?.[2] === true || this.hasLostMailbox
  }
  /** The service's input channels, its mailbox included, to which others have sent during the shutdown. */
  get wantedInputs(): Chan[] {
    this.#inputs ??= [...objectsIn([this.data.spec?.[1], this.data.mailbox])].flatMap(end =>
      end instanceof End && end.constructor !== Sender ? [End.chanOf(end)] : [],
    )
    return this.#inputs.filter(isWanted)
  }
  get hasLostMailbox(): boolean {
    const chan = this.data.mailbox && End.chanOf(this.data.mailbox)
    return chan?.broken !== undefined || (chan?.home?.noSender !== undefined && chan.home.buffer.count === 0)
  }
}

export class GoroutineSupervisor {
  readonly entries = new Map<string, SupervisedEntry>()
  readonly #cell: Cell
  readonly #core: GoroutineThread
  /** By name: the entries without an outcome, oldest first. Only the first may run. */
  readonly #queues = new Map<string, Set<SupervisedEntry>>()
  /** While `started` runs again: the latest entry of each name that the actor has brought along. */
  #arrived: Map<string, SupervisedEntry> | undefined = undefined
  /** The keys that have an outcome, oldest first. */
  readonly #settled = new Set<string>()
  #keepsOutcomesUntil = -Infinity

  constructor(cell: Cell, wire: readonly [string, EntryWire][] = []) {
    this.#cell = cell
    this.#core = threadOf(cell)
    for (const [key, data] of wire) {
      if (data.spec !== undefined) data.spec = withServiceAsDefaultKind(data.spec)
      this.#list(new SupervisedEntry(key, data))
    }
  }
  static of(cell: Cell): GoroutineSupervisor {
    return (cell.ensureExtra().supervisor ??= new GoroutineSupervisor(cell)) as GoroutineSupervisor
  }
  toWire(): [string, EntryWire][] {
    return Array.from(this.entries, ([name, { data }]) => [name, data])
  }
  get hasWork(): boolean {
    return this.#queues.size > 0
  }

  /** The queued starts of job goroutines, apart from those that the `started` hook would make again. */
  get queuedJobs(): SupervisedEntry[] {
    const isQueued = ({ key, name, data, isHeld, isOfStartedHook }: SupervisedEntry): boolean =>
      key !== name && data.run === undefined && !isHeld && !isOfStartedHook
    return [...this.#queues.values()].flatMap(queue => [...queue].filter(isQueued))
  }

  // ── requests ────────────────────────────────────────────────────────────────────────────────────────────────

  /** Starts the work of this name unless it is under way. `code` is missing if the call comes from another thread. */
  declare(key: string, spec: GoroutineSpec, code?: GoroutineValue, isOfStartedHook = false): SupervisedEntry {
    const cell = this.#cell
    // The queue has moved with the actor, so `started` must not fill it again.
    const queued = isOfStartedHook && key !== nameIn(key) ? this.#arrived?.get(nameIn(key)) : undefined
    if (queued !== undefined) return Object.assign(queued, { isOfStartedHook })
    const known = this.entries.get(key)
    const isNew = known === undefined || known.data.isStopped || (known.data.outcome !== undefined && !isOfStartedHook)
    const entry = isNew ? this.#add(key, known) : known
    entry.isOfStartedHook ||= isOfStartedHook
    if (entry.data.outcome !== undefined) return entry
    const before = { spec: entry.data.spec!, code: entry.code, hasNewerArgs: entry.data.hasNewerArgs === true }
    cell.extra!.transactions?.ownTurn()?.onRollback(() => {
      if (isNew) void this.stop(entry)
      else if (entry.data.outcome === undefined)
        [entry.data.spec, entry.code, entry.data.hasNewerArgs] = [before.spec, before.code, before.hasNewerArgs]
    })
    if (!isNew && !isOfStartedHook && !before.hasNewerArgs && differ(cell, before.spec, spec))
      entry.data.hasNewerArgs = true
    entry.data.spec = spec
    entry.code = code
    entry.registerAsChannelSender()
    // A job that queues itself again would keep a shutdown waiting until its deadline.
    entry.isHeld = this.#core.closeStages.ends(spec[4]) && entry !== this.#firstOf(entry.name)
    cell.extra!.touch()
    void this.#start(entry)
    return entry
  }
  #add(key: string, previous: SupervisedEntry | undefined): SupervisedEntry {
    if ((this.#queues.get(nameIn(key))?.size ?? 0) > MAX_QUEUED)
      throw new MailboxFull(`go: ${MAX_QUEUED} starts are queued as '${nameIn(key)}'; send so many jobs over a channel`)
    const run = previous?.data.run
    const entry = new SupervisedEntry(key, { mailbox: newMailbox(this.#cell), run, isRunObsolete: run !== undefined })
    entry.isOfStartedHook = previous?.isOfStartedHook === true
    this.entries.delete(key)
    this.#list(entry)
    if (previous !== undefined) this.#settle(previous)
    this.#settled.delete(key)
    return entry
  }
  #list(entry: SupervisedEntry): void {
    const { key, name, data } = entry
    this.entries.set(key, entry)
    if (data.outcome === undefined) this.#queues.set(name, (this.#queues.get(name) ?? new Set()).add(entry))
    else this.#settled.add(key)
  }
  async stop(entry: SupervisedEntry): Promise<void> {
    const { data } = entry
    if (data.outcome !== undefined) return
    data.isStopped = true
    this.#cell.extra!.touch()
    if (data.run === undefined) this.#settle(entry)
    else await this.#core.stop(data.run.address, false)
  }

  // ── the actor's life cycle ──────────────────────────────────────────────────────────────────────────────────

  /** Before `started` runs again: asks each run to make way. */
  onArrived(): void {
    this.#keepsOutcomesUntil = this.#core.platform.now() + ARRIVAL_MS
    this.hold()
    this.#arrived = new Map(this.entries.values().map(entry => [entry.name, entry]))
    for (const entry of this.entries.values()) {
      entry.isOfStartedHook = false
      const { key, data } = entry
      const run = data.run?.address
      if (run !== undefined)
        void this.#core.calls.awaitGoroutineEnd(run, 'adopt').then(end => this.onRunEnded(key, run.id, end))
    }
  }
  hold(kind?: GoroutineKind): void {
    for (const entry of this.entries.values()) entry.isHeld ||= kind === undefined || kind === entry.data.spec?.[4]
  }
  recall(isAwaited: boolean): boolean {
    let hasMore = false
    for (const name of this.#queues.keys()) {
      const entry = this.entries.get(name)
      const { spec, run } = entry?.data ?? {}
      if (!entry?.isHeld || spec === undefined || spec[4] === 'job' || run !== undefined) continue
      if (entry.wantedInputs.length > 0 || (isAwaited && entry.restarts))
        void this.#start(Object.assign(entry, { isOnCall: true, isHeld: false }))
      else hasMore ||= entry.restarts
    }
    return hasMore
  }
  onRunning(): void {
    this.#arrived = undefined
    for (const entry of this.entries.values()) {
      entry.isHeld = false
      void this.#start(entry)
    }
  }
  onMoved(): void {
    for (const entry of this.entries.values()) {
      entry.awaited?.resolve(undefined)
      entry.awaited = undefined
      entry.removeSender?.()
    }
  }
  /** At the end of the actor's incarnation. The runs are its children, and stop as such. */
  end(): void {
    this.#cell.extra!.supervisor = undefined
    this.hold()
    const runs = new Set<string>()
    for (const entry of this.entries.values()) {
      const { spec, run } = entry.data
      if (run !== undefined) runs.add(run.address.id)
      if (spec !== undefined && run === undefined && !isDeparted(this.#cell)) this.#reportUnrun(entry, spec)
      this.#settle(entry)
    }
    failAsksDuringRestart(this.#cell, runs)
  }
  /** Dead letters of stopped actors are not printed, so work that ends with a shutdown or a restart gets a warning too. */
  #reportUnrun({ key, name, isOfStartedHook }: SupervisedEntry, [goroutine, , , , kind]: GoroutineSpec): void {
    reportIfQueued(this.#cell.address, key, goroutine)
    const { endsJobs } = this.#core.closeStages
    const isJob = kind === 'job' || key !== name
    // What `started` has begun, it begins again.
    if (!isJob || isOfStartedHook || !(endsJobs || this.#cell.status === 'waiting')) return
    const text = `queued or unfinished jobs '${goroutine}' end with a ${endsJobs ? 'shutdown' : 'restart'} of their actor; to keep them, record them in a persistent actor's state and begin them in started(), or use a workflow`
    this.#core.stateChecks.warnOnce(this.#cell, text)
  }

  // ── runs ────────────────────────────────────────────────────────────────────────────────────────────────────

  #mayStart(entry: SupervisedEntry): boolean {
    const { name, data, isHeld, cancelBackoff } = entry
    // A stopped run passes to the next entry of its key, which is at the end of the queue.
    const run = data.run ?? this.entries.get(name)?.data.run
    return entry === this.#firstOf(name) && (run ?? cancelBackoff) === undefined && !isHeld && !isDeparted(this.#cell)
  }
  #firstOf(name: string): SupervisedEntry | undefined {
    return this.#queues.get(name)?.values().next().value
  }
  #startNext(name: string): void {
    const next = this.#firstOf(name)
    if (next !== undefined) void this.#start(next)
  }
  /** Starts a run if one is due. That is synchronous if the code is known. */
  async #start(entry: SupervisedEntry): Promise<void> {
    if (!this.#mayStart(entry)) return
    const [cell, core, { data }] = [this.#cell, this.#core, entry]
    const spec = data.spec!
    try {
      const code = entry.code ?? (await findGoroutine(core, spec))
      if (data.spec !== spec || !this.#mayStart(entry)) return
      entry.code = code
      if (entry.hasLostMailbox) {
        closeMailbox(data.mailbox!)
        data.mailbox = newMailbox(cell)
      }
      const { started, streams, inputs } = core.spawning.goroutine(cell, code, [...spec[1], data.mailbox], {})
      const { address } = started
      entry.streams = streams
      entry.producedInputs = inputs
      const runner = core.directory.at(address)!.extra!.run as GoroutineRunner
      runner.supervised = entry
      entry.kind = spec[4]
      runner.apply({ type: 'assign', role: entry.kind })
      entry.startedAt = core.platform.now()
      delete data.hasNewerArgs
      data.run = new ActorRef(address, undefined)
      cell.extra!.touch()
      void this.#reportEnd(entry.key, runner)
    } catch (error) {
      if (error instanceof SystemClosed) return // The actor is about to move or to stop.
      core.spawning.reportFailedStart(cell.address, error)
      this.#settle(entry, { error: core.failures.portable(error) })
    }
  }
  async #reportEnd(name: string, runner: GoroutineRunner): Promise<void> {
    const { goroutines, calls } = this.#core
    const { id } = runner.cell.address
    const ended = awaitGoroutineOutcome(runner)
    goroutines.unreportedRunOutcomes.set(id, ended)
    const answer = await ended
    // This list needs the end even during a move, which may yet be undone.
    this.onRunEnded(name, id, answer)
    if (isDeparted(this.#cell))
      await Promise.allSettled([calls.supervise(this.#cell.address, name, ['ended', id, answer])])
    else if (!runner.hasBegun && this.#cell.extra!.supervisor !== this)
      reportIfQueued(this.#cell.address, name, runner.cell.address.protocol.name)
    goroutines.unreportedRunOutcomes.delete(id)
  }
  onRunEnded(name: string, runId: string, answer: GoroutineRunOutcome): void {
    const entry = this.entries.get(name)
    if (entry?.data.run?.id !== runId || answer === 'superseded') return
    const [cell, core, { data }] = [this.#cell, this.#core, entry]
    const { address } = data.run!
    const end = typeof answer === 'string' || data.isRunObsolete ? undefined : answer
    const mayGoOn = !data.isStopped && (!core.phase.isStopping || isDeparted(cell))
    entry.isHeld ||= core.closeStages.ends(entry.kind)
    data.run = undefined
    data.isRunObsolete = false
    if (end === undefined) return mayGoOn ? this.#startNext(entry.name) : this.#settle(entry)
    if (end[0] === 'value') this.#settle(entry, { value: end[1] })
    else if (mayGoOn && entry.restarts && end[1] instanceof ActorFault) return this.#restart(entry)
    else {
      if (entry.awaited === undefined && !isDeparted(cell)) reportUnobserved(core, address.id, end[1])
      this.#settle(entry, { error: core.failures.portable(reasonOf(core, address, end[1])) })
    }
    if (data.hasNewerArgs && mayGoOn) {
      const text = `the goroutine '${data.spec![0]}' was started with other arguments while it was running under the same localName, and has ended without running them; pass queue: true to ctx.go`
      core.stateChecks.warnOnce(cell, text)
    }
    // Without this, the actor of a lost thread would run the work again.
    const { checkpoint } = cell.extra!
    if (checkpoint !== undefined && checkpoint.slot < 0)
      core.timers.set(checkpoint, core.platform.now() + checkpoint.within)
  }
  #restart(entry: SupervisedEntry): void {
    const rules = this.#cell.loaded!.supervision
    if (this.#core.platform.now() - entry.startedAt >= Math.max(windowMs(rules), restartDelayMs(rules, Infinity)))
      entry.failures = 0
    entry.cancelBackoff = this.#core.later(restartDelayMs(rules, entry.failures++), () => {
      entry.cancelBackoff = undefined
      void this.#start(entry)
    })
  }
  /** Ends the work of a name. Without an outcome, it counts as stopped. */
  #settle(entry: SupervisedEntry, outcome?: Outcome): void {
    const { key, name, data } = entry
    if (data.outcome !== undefined) return
    const queue = this.#queues.get(name)!
    queue.delete(entry)
    if (queue.size === 0) this.#queues.delete(name)
    // The caller may be about to give the next entry its arguments, or to stop it too.
    else if (!this.#core.phase.isStopping) void Promise.resolve().then(() => this.#startNext(name))
    entry.data = { outcome: outcome ?? stoppedOutcome(this.#cell.address, name), isStopped: data.isStopped }
    entry.cancelBackoff?.()
    entry.removeSender?.()
    for (const chan of entry.streams.splice(0)) void failIfAbandoned(chan, this.#cell)
    if (!isDeparted(this.#cell)) for (const { stream } of entry.producedInputs) stream!.report({ isKept: false })
    entry.awaited?.resolve(entry.data.outcome)
    // A run that is about to be stopped must not take this for the end of its input.
    if (!isDeparted(this.#cell)) void Promise.resolve(data.mailbox!).then(closeMailbox)
    this.#cell.extra!.touch()
    this.#cell.extra!.owed?.onChange()
    this.#settled.add(key)
    for (const oldest of this.#settled) {
      if (this.#settled.size <= MAX_OUTCOMES || this.#core.platform.now() < this.#keepsOutcomesUntil) break
      this.#settled.delete(oldest)
      if (!this.entries.get(oldest)!.isOfStartedHook) this.entries.delete(oldest)
    }
  }
}

/** Arguments that are too large to compare count as equal, so that correct code gets no warning. */
function differ({ core }: Cell, ...specs: [GoroutineSpec, GoroutineSpec]): boolean {
  const [a, b] = specs.map(([name, args]) => describeArguments(core, [name, ...args], MAX_COMPARED_VALUES))
  return a!.text !== b!.text || a!.channels.some((chan, index) => chan !== b!.channels[index])
}

/** Makes a dead letter of a queued start that will never run, as its actor has stopped or restarted. */
export function reportIfQueued(actor: Address, key: string, goroutine: string): void {
  if (key !== nameIn(key)) (actor.protocol.core as GoroutineThread).deadLetters.add(actor, goroutine, 'stopped')
}

/** True if the actor's list may have been sent to another thread. */
export const isDeparted = ({ status }: Cell): boolean => status === 'leaving' || status === 'moved'

export function stoppedOutcome({ id }: Address, name: string, how = 'was stopped'): Outcome {
  const about = { actor: id, method: 'body', ran: 'unknown' as const }
  return { error: new ActorStopped(`the goroutine '${nameIn(name)}' of ${id} ${how}`, about) }
}

async function findGoroutine(core: GoroutineThread, [name, , , file]: GoroutineSpec): Promise<GoroutineValue> {
  const loaded = allDefined().filter(one => one.name === name && fileOf(one) === file)
  const found = loaded.length === 1 ? loaded[0]! : await core.platform.load(await findSourceToHost(core, { name }))
  if (body in found) return found as GoroutineValue
  throw new InvalidCall(`go: '${name}' is not a goroutine on this node`)
}
