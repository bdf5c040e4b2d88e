// `go` with a `localName`, and the task that it returns. Such a task and its copies stand for an actor and a name, so
// they stay valid through all runs. They send their requests to that actor's supervisor (supervisor.ts).
//
// Invariant: a request follows a moving actor, and waits for the `go` of its own task.
import type { Address } from '../actors/address.ts'
import { flush } from '../actors/gate.ts'
import { ActorRef } from '../actors/ref.ts'
import { checkOptions } from '../../client/check-options.ts'
import { type Channel, notePassedEnds, type Sender } from '../channels/ends.ts'
import type { Outcome } from '../channels/stream.ts'
import { InvalidCall, MailboxFull, SystemClosed } from '../errors.ts'
import { awaited } from '../keep-alive.ts'
import { checkFlag, checkOption } from '../option-checks.ts'
import { ownerOf } from '../supervision/cuts.ts'
import { isAlive } from '../supervision/stop.ts'
import type { Cell } from '../turns/cell.ts'
import { isInStartedHook } from '../turns/turn.ts'
import type { GoroutineRunOutcome } from './succession.ts'
import {
  fileOf,
  type GoroutineKind,
  type GoroutineSpec,
  GoroutineSupervisor,
  isDeparted,
  nameIn,
  uniqueKeyForQueuedGoroutine,
  reportIfQueued,
  stoppedOutcome,
  type SupervisedEntry,
  withServiceAsDefaultKind,
} from './supervisor.ts'
import { GoroutineCall } from './goroutine.ts'
import { closeMailbox, keptArguments, newMailbox } from './task.ts'
import { watchForCycle } from './task-cycle.ts'
import { type GoroutineThread, threadOf } from './thread.ts'
import type { ScopeOwner } from '../turns/scope-owner.ts'

export type SupervisorRequest =
  | ['go', GoroutineSpec]
  | ['ended', run: string, GoroutineRunOutcome]
  | ['await' | 'stop' | 'mailbox']

const NEEDS_ACTOR =
  'go: a goroutine with a localName belongs to an actor; call ctx.go in a behavior, or in its goroutines'
const GOROUTINE_KINDS_HINT =
  "'service' for endless work, which starts again after a move, or 'job' for work that completes once"

interface Options {
  readonly localName: string
  readonly kind: GoroutineKind
  readonly restart?: boolean
  readonly queue?: boolean
}
const OPTION_KEYS = ['localName', 'restart', 'kind', 'queue'] satisfies (keyof Options)[]
/** Includes the options of an unnamed goroutine, so that the error for a misspelt option can suggest the right one. */
const ALL_OPTION_KEYS = [...OPTION_KEYS, 'on', 'name', 'pinned']

function checkedOptions(options: object): Options {
  checkOptions('go with a localName', options, OPTION_KEYS)
  const { localName: name, kind, restart, queue } = options as Options
  checkOption('go', 'localName', name, typeof name === 'string' && name !== '', 'a string that is not empty')
  checkOption('go', 'kind', kind, kind === 'job' || kind === 'service', GOROUTINE_KINDS_HINT)
  checkFlag('go', 'restart', restart)
  checkOption(
    'go',
    'restart',
    restart,
    restart !== false || kind !== 'service',
    'left out, as a service always restarts',
  )
  checkFlag('go', 'queue', queue)
  return options as Options
}

/** Returns undefined unless the arguments of `go` ask for a supervised goroutine. Throws as `go` does. */
export function goSupervised({ cell }: ScopeOwner, call: unknown, options: unknown): SupervisedTask | undefined {
  if (!(call instanceof GoroutineCall) || typeof options !== 'object' || options === null) return undefined
  checkOptions('go', options, ALL_OPTION_KEYS)
  if (!OPTION_KEYS.some(option => (options as Options)[option] !== undefined)) return undefined
  const { localName, kind, restart = kind === 'service', queue } = checkedOptions(options)
  if (cell === undefined) throw new InvalidCall(NEEDS_ACTOR)
  const core = threadOf(cell)
  const owner = new ActorRef(ownerOf(cell), cell)
  const actor = cell.extra?.run === undefined ? cell : core.directory.at(core.routes.of(owner.address))
  if (actor?.extra?.run !== undefined) throw new InvalidCall(NEEDS_ACTOR)
  const { goroutine } = call
  core.checkEarlyReply?.(cell, 'go', call.args)
  const args = keptArguments(core, call, actor)
  const spec: GoroutineSpec = [goroutine.name, args, restart, fileOf(goroutine), kind]
  const key = queue === true ? uniqueKeyForQueuedGoroutine(core, localName) : localName
  if (actor === cell || actor?.status === 'running') {
    const entry = GoroutineSupervisor.of(actor).declare(key, spec, goroutine, isInStartedHook(cell))
    return new SupervisedTask(owner, entry.key, { entry })
  }
  notePassedEnds(args)
  const declared = core.calls.supervise(owner.address, key, ['go', spec])
  declared.catch(
    (error: unknown) =>
      (error instanceof InvalidCall || error instanceof MailboxFull) &&
      core.spawning.reportFailedStart(cell.address, error),
  )
  return new SupervisedTask(owner, key, { declared })
}

/** Answers a request on the actor's thread. `cell` is undefined if the actor has ended. */
export function answerRequest(
  actor: ActorRef,
  cell: Cell | undefined,
  name: string,
  request: SupervisorRequest,
): unknown {
  const supervisor = cell?.extra?.supervisor as GoroutineSupervisor | undefined
  const entry = supervisor?.entries.get(name)
  switch (request[0]) {
    case 'go':
      notePassedEnds(request[1])
      if (!isAlive(cell) || cell.status === 'waiting') return reportIfQueued(actor.address, name, request[1][0])
      if (cell.extra?.run !== undefined) throw new InvalidCall(NEEDS_ACTOR)
      return void GoroutineSupervisor.of(cell).declare(
        name,
        withServiceAsDefaultKind(cell.core.copyFor(request[1], cell) as GoroutineSpec),
      )
    case 'ended':
      return supervisor?.onRunEnded(name, request[1], request[2])
    case 'await':
      if (entry === undefined)
        return stoppedOutcome(actor.address, name, 'has ended, and its outcome is no longer known')
      return entry.data.outcome ?? (entry.awaited ??= Promise.withResolvers()).promise
    case 'stop':
      return entry && supervisor!.stop(entry)
    case 'mailbox':
      return entry?.data.mailbox?.sender
  }
}

interface Known {
  /** The supervisor's record, if the task was made on the actor's thread. It outlasts its place in the list. */
  entry?: SupervisedEntry | undefined
  /** Settles when a `go` from another thread has reached the actor. */
  declared?: Promise<unknown>
  mailbox?: Sender | undefined
}

export class SupervisedTask {
  readonly #core: GoroutineThread
  readonly #by: Cell | undefined
  readonly #actor: ActorRef
  readonly #name: string
  readonly #known: Known
  #done: Promise<unknown> | undefined = undefined

  constructor(actor: ActorRef, name: string, known: Known) {
    this.#core = actor.address.protocol.core as GoroutineThread
    const by = (this.#by = actor.owner as Cell | undefined)
    this.#actor = actor
    this.#name = name
    this.#known = known
    if (known.entry !== undefined || by?.address.id !== actor.id) return
    // The state of a moving actor is restored just before its supervisor.
    void Promise.resolve().then(
      () => (known.entry = (by.extra?.supervisor as GoroutineSupervisor | undefined)?.entries.get(name)),
    )
  }
  /** Without a name, the parts make an ordinary task that has ended. */
  static pack(task: SupervisedTask): [ActorRef, Outcome, mailbox?: Sender | undefined, name?: string] {
    const { entry, mailbox } = task.#known
    if (entry?.data.outcome !== undefined) return [task.#actor, entry.data.outcome]
    return [
      task.#actor,
      { error: 'this node has no supervised goroutines' },
      entry?.data.mailbox?.sender ?? mailbox,
      task.#name,
    ]
  }

  get id(): string {
    return `${this.#actor.id}/${nameIn(this.#name)}`
  }
  get mailbox(): Sender {
    const known = this.#known
    const mailbox = known.entry?.data.mailbox?.sender
    if (mailbox !== undefined) return this.#core.copyFor(mailbox, this.#by) as Sender
    if (known.mailbox !== undefined) return known.mailbox
    const relay = newMailbox({ core: this.#core, cell: this.#by })
    if (known.entry !== undefined) closeMailbox(relay)
    else void Promise.allSettled([this.#relay(relay)]).then(() => closeMailbox(relay))
    return (known.mailbox = relay.sender)
  }
  async #relay(from: Channel): Promise<void> {
    const to = (await this.#request('mailbox')) as Sender | undefined
    if (to === undefined) return
    void Promise.allSettled([this.#awaitEnd()]).then(() => closeMailbox(from))
    // Ends without an owner go on when the goroutine that has sent the values ends.
    const [source, target] = this.#core.copyFor([from, to], undefined) as [Channel, Sender]
    for await (const value of source) await target.send(value)
    target.close()
  }
  get done(): Promise<unknown> {
    flush(this.#by)
    if (this.#done === undefined) {
      const ended = this.#by === undefined ? awaited(this.#core, this.#awaitEnd(), true) : this.#awaitEnd()
      this.#done = this.#core.noted(ended, `the end of ${this.id}`)
      this.#done.catch(() => {}) // The caller may attach its handler later.
    }
    return (this.#done = watchForCycle(this.#by, 'task.done', this.#done, () => this.#runs()))
  }
  async #awaitEnd(): Promise<unknown> {
    const [core, by] = [this.#core, this.#by]
    let outcome = this.#known.entry?.data.outcome
    try {
      while (outcome === undefined) outcome = (await this.#request('await')) as Outcome | undefined
    } catch (error) {
      // This thread ends, and the actor that waited has left it. The goroutine goes on, so there is nothing to report.
      if (error instanceof SystemClosed && by !== undefined && isDeparted(by)) await new Promise(() => {})
      throw error
    }
    if (by !== undefined) await core.calls.afterMessagesFrom(core.routes.threadIdOf(this.#actor.address), by)
    if ('error' in outcome) throw outcome.error
    return core.copyFor(outcome.value, by)
  }
  /** The goroutine that runs for the name now, if this thread knows of one. */
  #runs(): Address[] {
    const run = this.#known.entry?.data.run
    return run === undefined ? [] : [run.address]
  }
  stop(): Promise<void> {
    return watchForCycle(this.#by, 'task.stop()', this.#stop(), () => this.#runs())
  }
  async #stop(): Promise<void> {
    const { entry } = this.#known
    if (entry?.data.outcome !== undefined) return
    // An abort listener of a moving actor means the present run, but its stop would reach the one that `started` begins next.
    if (entry?.isOfStartedHook && this.#by?.status === 'leaving' && this.#by.context === undefined) return
    flush(this.#by)
    this.#core.turnTracker?.running?.stops(this.id)
    // A goroutine whose actor is lost has stopped with it.
    await this.#core.noted(Promise.allSettled([this.#request('stop')]), `the end of ${this.id}`)
  }
  #request(what: 'await' | 'stop' | 'mailbox'): Promise<unknown> {
    const send = (): Promise<unknown> => this.#core.calls.supervise(this.#actor.address, this.#name, [what])
    return this.#known.declared?.then(send) ?? send()
  }
}
