// Turns the events of one thread into log lines for inspectors, and counts its faults.
//
// Invariants:
// - A thread sends at most MAX_LINES_PER_SECOND lines of each kind. The rest is counted, and reported as a gap.
// - A line is plain text of a bounded length, without the logins of URLs.
import { displayActor, displayBehavior } from '../../core/actors/display-names.ts'
import { messageOf } from '../../core/errors.ts'
import { logicalThreadOf } from '../../core/peers/thread-ids.ts'
import type { Events } from '../../api/events.ts'
import { stackOf, toThrown } from '../../workflow/thrown.ts'
import type { LogLine } from '../api.ts'
import { clip, shownText, valueText } from '../value-text.ts'
import type { HandlerWire } from './actors.ts'
import { cellWithId, isInternal, labelOf, parseActorId } from './labels.ts'
import type { ProbedThread } from './thread.ts'

const MAX_LINES_PER_SECOND = 100
const MAX_TEXT_CHARS = 1_000
const MAX_DETAIL_CHARS = 2_000
const MAX_COUNTED_HANDLERS = 1_000

/** A line as a node keeps it. `data` is shown only where state may be. */
export interface LogLineWire extends Omit<LogLine, 'node'> {
  readonly data: string | null
}
type Draft = Pick<LogLine, 'level' | 'text'> & { handler?: string | undefined; error?: unknown; data?: unknown }

const DEAD_LETTER_REASONS: Readonly<Record<string, string>> = {
  full: 'its mailbox is full',
  stopped: 'it has stopped',
  lost: 'its thread or node was lost',
  expired: 'the caller no longer waits',
  unknown: 'it has no such handler',
  unreadable: 'the arguments cannot be read',
}
const DECISIONS = { resume: 'goes on', restart: 'restarts', stop: 'stops', escalate: 'stops, and tells its parent' }
const dataText = (data: unknown): string =>
  data instanceof Error ? stackOf(toThrown(data)) : valueText(data, 2 * MAX_DETAIL_CHARS).text!
const info = (text: string): Draft => ({ level: 'info', text })
const warn = (text: string): Draft => ({ level: 'warn', text })
const failed = (what: string, error: unknown): Draft => ({ level: 'error', text: what + messageOf(error), error })

/** The line of each event that an operator needs. The others, such as `moved`, are routine. */
const DRAFTS: { readonly [E in keyof Events]?: (event: Events[E]) => Draft } = {
  log: ({ level, text, data }) => ({ level, text: String(text), data }),
  fault: ({ method, error, decision }) => {
    return { level: 'error', text: `${messageOf(error)} (the actor ${DECISIONS[decision]})`, handler: method, error }
  },
  unhandledRejection: ({ error }) => failed('unhandled rejection or exception: ', error),
  deadLetter: ({ method, reason, detail, count }) => {
    const why = detail ?? DEAD_LETTER_REASONS[reason] ?? reason
    return { ...warn(`${count === 1 ? 'a dead letter' : `${count} dead letters`}: ${why}`), handler: method }
  },
  moveFailed: ({ error }) => failed('could not move: ', error),
  spawnFailed: ({ behavior, error }) => failed(`${displayBehavior(behavior)} could not be spawned: `, error),
  balanceFailed: ({ error }) => failed('the balance policy has failed: ', error),
  quarantined: () => ({ level: 'error', text: 'has ended its thread several times, and is not started again' }),
  vaultFull: ({ thread }) => warn(`the vault of thread ${thread} is full`),
  threadLost: ({ thread, error }) => failed(`thread ${thread} has ended: `, error),
  threadReplaced: ({ thread }) => info(`thread ${thread} is replaced, and runs again`),
  threadNotReplaced: ({ thread, why }) => ({ level: 'error', text: `thread ${thread} is not replaced: ${why}` }),
  threadBlocked: ({ thread, ms, method, at }) => ({
    ...warn(`thread ${thread} was blocked for ${ms} ms${at === undefined ? '' : ` at ${at}`}`),
    handler: method,
  }),
  threadFull: ({ thread, heap }) => warn(`the heap of thread ${thread} is ${Math.round(heap * 100)} % full`),
  threadStuck: ({ thread }) => ({ level: 'error', text: `thread ${thread} is in a native call and cannot be ended` }),
  nodeChanged: ({ node, to, why }) =>
    (to === 'suspect' || to === 'down' ? warn : info)(`node ${node} ${to === 'left' ? 'is gone' : `is ${to}`}: ${why}`),
  majority: ({ heard, of }) => info(`this node reaches ${heard} of ${of} voters`),
  minority: ({ why }) => ({ level: 'error', text: why }),
  expelled: ({ why }) => ({ level: 'error', text: `this node no longer belongs to the cluster: ${why}` }),
  linkFailed: ({ node, error }) => failed(`the connection with node ${node} was ended: `, error),
  storeChanged: ({ to, error }) =>
    (to === 'up' ? info : warn)(`the store is ${to}${error === undefined ? '' : `: ${error}`}`),
  storeRewound: () => ({ level: 'error', text: 'the store has lost commits that it had confirmed' }),
  nameLost: ({ name }) => warn(`has lost the name '${name}' to an actor of another node`),
}
const KINDS: Partial<Record<keyof Events, LogLine['kind']>> = {
  log: 'log',
  fault: 'fault',
  unhandledRejection: 'fault',
  deadLetter: 'deadLetter',
}

export class EventLog {
  readonly #core: ProbedThread
  readonly #send: (line: LogLineWire) => void
  /** The number of lines of each kind in this second, sent or not. */
  readonly #counts = new Map<LogLine['kind'], number>()
  readonly #faults = new Map<string, { behavior: string; internal: boolean; handler: string; faults: number }>()

  constructor(core: ProbedThread, send: (line: LogLineWire) => void) {
    this.#core = core
    this.#send = send
  }

  get faults(): HandlerWire[] {
    return Array.from(this.#faults.values(), count => ({ ...count, callsPerSecond: 0, busy: 0 }))
  }

  record(event: keyof Events, data: unknown): void {
    const draft = DRAFTS[event] as ((data: unknown) => Draft) | undefined
    if (draft === undefined) return
    if (event === 'fault') this.#countFault(data as Events['fault'])
    const kind = KINDS[event] ?? 'event'
    if (this.#counts.size === 0) this.#core.later(1_000, () => this.#endSecond())
    const count = (this.#counts.get(kind) ?? 0) + 1
    this.#counts.set(kind, count)
    if (count > MAX_LINES_PER_SECOND) return
    // Log a replacement thread under the number of the thread that it has replaced, as all other views do.
    const { thread } = data as { thread?: unknown }
    const shown =
      typeof thread === 'number' ? { ...(data as object), thread: logicalThreadOf(this.#core, thread) } : data
    this.#send(this.#lineOf(kind, draft(shown), data as object))
  }

  #endSecond(): void {
    let omitted = 0
    for (const count of this.#counts.values()) omitted += Math.max(0, count - MAX_LINES_PER_SECOND)
    this.#counts.clear()
    if (omitted > 0) this.#send(this.#lineOf('gap', warn(`${omitted} lines were left out, as they came too fast`), {}))
  }

  #lineOf(kind: LogLine['kind'], { level, text, handler, error, data }: Draft, event: object): LogLineWire {
    const { to, actor = kind === 'deadLetter' ? to : undefined, key } = event as Record<string, string | undefined>
    const stack = (error as Error | undefined)?.stack
    return {
      at: this.#core.platform.wall(),
      kind,
      level,
      actor: actor ? this.#actorOf(actor, key) : null,
      handler: handler || null,
      text: shownText(text, MAX_TEXT_CHARS),
      detail: typeof stack === 'string' ? shownText(stack, MAX_DETAIL_CHARS) : null,
      data: data === undefined ? null : shownText(dataText(data), MAX_DETAIL_CHARS),
    }
  }
  #actorOf(id: string, key: string | undefined): LogLine['actor'] {
    const cell = cellWithId(this.#core, id)
    const known = cell && labelOf(cell)
    // An event of a shard or proxy is about the key that it has tried to reach.
    const isOwn = known !== undefined && (key === undefined || known.label.endsWith(key))
    const label = clip(isOwn ? known.label : displayActor(id, key), MAX_TEXT_CHARS)
    return { label, target: known?.target ?? { actor: id } }
  }

  #countFault({ actor, key, method: handler }: Events['fault']): void {
    const of = parseActorId(actor, key)
    // A replica reports a fault under the name of its group, which by default is that of its behavior.
    const name = 'group' in of ? `replica(${of.group})` : of.behavior
    const count = this.#faults.get(`${name}\n${handler}`)
    if (count !== undefined) count.faults++
    else if (this.#faults.size < MAX_COUNTED_HANDLERS)
      this.#faults.set(`${name}\n${handler}`, {
        behavior: displayBehavior(name),
        internal: isInternal(name),
        handler,
        faults: 1,
      })
  }
}
