// The story that a failed simulation tells on one screen: its last messages, moves and faults, and who still waits.
//
// Invariants:
// - Recording draws no random number and takes no step, so it does not change the course of a seed.
// - Only the user's actors appear. A flood of messages does not push out the last moves and faults.
import { inspect } from 'node:util'
import type { Events } from '../../api/events.ts'
import type { Address } from '../../core/actors/address.ts'
import { DeferredReply } from '../../core/actors/deferred-reply.ts'
import { displayBehavior } from '../../core/actors/display-names.ts'
import { escapeControls, keyOf, quoteKey } from '../../core/actors/keys.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { layersIn, type Named } from '../../core/behaviors/traits.ts'
import { End } from '../../core/channels/ends.ts'
import { messageOf } from '../../core/errors.ts'
import { TIMED } from '../../core/frames/message.ts'
import type { PeersThread } from '../../core/peers/thread.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { SimThread } from './thread.ts'

const SHOWN_EVENTS = 18
/** How many moves and faults are shown from before the last `SHOWN_EVENTS`. */
const EARLIER_INCIDENTS = 5
const SHOWN_WAITERS = 6
/** Keeps the memory of a long run flat. An actor that is forgotten gets a new number. */
const MAX_NAMES = 200
const LINE_WIDTH = 120
const VALUE_WIDTH = 32

/** `»` marks what is done to the program, such as a move, and `!` what has gone wrong. */
type Mark = ' ' | '»' | '!'

interface Entry {
  readonly at: number
  readonly mark: Mark
  readonly where: string
  readonly who: string
  text: string
}

/** False for the actors that Troupe's hosts are made of, such as shards and replicas. */
export function isUsersActor({ protocol }: { readonly protocol: Named }): boolean {
  return !layersIn(protocol).some(({ traits }) => traits?.internal === true || traits?.resumesWork === true)
}

export class Story {
  readonly #clock: { readonly now: number }
  readonly #last: Entry[] = []
  readonly #earlier: Entry[] = []
  #count = 0
  /** By actor id. Ids are too long for a table, so the actors of a behavior are numbered as they appear. */
  readonly #names = new Map<string, string>()
  readonly #actorsOfBehavior = new Map<string, number>()

  constructor(clock: { readonly now: number }) {
    this.#clock = clock
  }

  readonly nameOf = (actor: Address): string => this.#name(actor.id, keyOf(actor))
  #name(id: string, key: string | undefined): string {
    const name = this.#names.get(id) ?? this.#newName(id, key)
    this.#names.delete(id) // so that the actor which has been quiet the longest comes first
    if (this.#names.set(id, name).size > MAX_NAMES) this.#names.delete(this.#names.keys().next().value!)
    return name
  }
  #newName(id: string, key: string | undefined): string {
    const behavior = displayBehavior(id.replace(/#[^#]*$/, ''))
    if (key !== undefined) return `${behavior} ${quoteKey(key)}`
    const number = (this.#actorsOfBehavior.get(behavior) ?? 0) + 1
    this.#actorsOfBehavior.set(behavior, number)
    return `${behavior} #${number}`
  }

  add(mark: Mark, who: string, text: string, thread?: SimThread): Entry {
    this.#count++
    const entry = { at: this.#clock.now, mark, where: thread ? placeOf(thread.core, thread.thread) : '', who, text }
    if (this.#last.push(entry) <= SHOWN_EVENTS) return entry
    const oldest = this.#last.shift()!
    if (oldest.mark !== ' ' && this.#earlier.push(oldest) > EARLIER_INCIDENTS) this.#earlier.shift()
    return entry
  }
  about(cell: Cell, mark: Mark, text: string): Entry {
    return this.add(mark, this.nameOf(cell.address), text, cell.core.platform as SimThread)
  }

  /** Runs a handler, and records the call and its result. A result that comes after other events gets its own line. */
  call(cell: Cell, handler: string, args: readonly unknown[], run: () => unknown): unknown {
    const { sender, head = 0 } = cell.turn ?? {}
    const call = `${handler}(${args.map(argument => brief(argument)).join(', ')})`
    const origin = sender && isUsersActor(sender) ? `, from ${this.nameOf(sender)}` : head & TIMED ? ', by itself' : ''
    const entry = this.about(cell, ' ', `${call} …${origin}`)
    const ended = (outcome: string): void => {
      if (this.#last.at(-1) === entry && entry.at === this.#clock.now) entry.text = call + outcome + origin
      else this.about(cell, ' ', `… ${handler}${outcome || ' returns'}`)
    }
    const returned = (value: unknown): void => ended(value === undefined ? '' : ` → ${brief(value)}`)
    const threw = (error: unknown): void => ended(` throws ${brief(error)}`)
    try {
      const result = run()
      if (result instanceof Promise) result.then(returned, threw)
      else returned(result)
      return result
    } catch (error) {
      threw(error)
      throw error
    }
  }

  /** Records a system event, if it reports a problem. */
  event(thread: SimThread | undefined, event: string, data: unknown): void {
    const text = (PROBLEMS[event as keyof Events] as ((data: unknown) => string | undefined) | undefined)?.(data)
    if (text === undefined) return
    const { to, actor = to, key } = data as { to?: string; actor?: string; key?: string }
    this.add('!', actor === undefined ? '' : this.#name(actor, key), text, thread)
  }

  /** Returns the screen. `waiting` has a line for each waiter. */
  tell(waiting: readonly string[]): string {
    const entries = [...this.#earlier, ...this.#last]
    const widthOf = (title: string, column: 'where' | 'who'): number =>
      Math.max(title.length, ...entries.map(entry => entry[column].length))
    const [whereWidth, whoWidth] = [widthOf('thread', 'where'), widthOf('actor', 'who')]
    const timeWidth = this.#clock.now.toFixed(2).length
    const row = (time: string, { mark, where, who, text }: Omit<Entry, 'at'>): string =>
      `${mark} ${time.padStart(timeWidth)}  ${where.padEnd(whereWidth)}  ${who.padEnd(whoWidth)}  ${text}`
    const rows = entries.map(entry => row(entry.at.toFixed(2), entry))
    const skipped = this.#count - entries.length
    const gap = row('⋮', { mark: ' ', where: '', who: '', text: `(${skipped} events up to here are left out)` })
    if (skipped > 0) rows.splice(this.#earlier.length, 0, gap)
    const title = row('ms', { mark: ' ', where: 'thread', who: 'actor', text: 'event' })
    const more = waiting.length > SHOWN_WAITERS ? [`and ${waiting.length - SHOWN_WAITERS} more`] : []
    const waiters = [...waiting.slice(0, SHOWN_WAITERS), ...more].map(line => `  ${line}`)
    const lines = [
      ...(rows.length > 0 ? ['', title, ...rows] : []),
      ...(waiters.length > 0 ? ['', 'Waiting at the end:', ...waiters] : []),
    ]
    return lines.map(line => `\n${clip(escapeControls(line), LINE_WIDTH)}`).join('')
  }
}

const PROBLEMS: { readonly [E in keyof Events]?: (data: Events[E]) => string | undefined } = {
  fault: ({ method, error, decision }) => `fault in ${method} (${decision}): ${messageOf(error)}`,
  unhandledRejection: ({ error }) => `unhandled rejection: ${messageOf(error)}`,
  deadLetter: ({ method, reason, count }) => `dead letter: ${count > 1 ? `${count} × ` : ''}${method} (${reason})`,
  moveFailed: ({ error }) => messageOf(error),
  revived: ({ checkpoint }) => `is revived ${checkpoint ? 'from its checkpoint' : 'with fresh state'}`,
  log: ({ level, text }) => (level === 'info' ? undefined : `${level}: ${text}`),
}

/** Names a thread: `2`, or `b/2` in a cluster. */
export function placeOf({ threadIds }: PeersThread, thread: number): string {
  return threadIds.text(thread).replace(/~[^/]*/, '')
}

/** Writes a value in a few characters. Every turn pays for it, so it reads only the first fields of two levels. */
export function brief(value: unknown, depth = 0): string {
  if (typeof value === 'string') return `'${clip(value, VALUE_WIDTH)}'`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return inspect(value)
  if (value instanceof ActorRef) return 'a ref'
  if (value instanceof DeferredReply) return 'a deferred reply'
  if (value instanceof End) return 'a channel'
  if (value instanceof Error) return `${value.name}: ${value.message}`
  const isList = Array.isArray(value)
  if (!isList && Object.getPrototypeOf(value) !== Object.prototype) return `${value.constructor?.name ?? ''}{…}`
  let text = ''
  for (const key of isList ? value.keys() : Object.keys(value)) {
    if (text !== '') text += ', '
    if (text.length > VALUE_WIDTH || depth > 1) return isList ? `[${text}…]` : `{${text}…}`
    // A descriptor, because a getter is the user's code.
    text += `${isList ? '' : `${key}: `}${brief(Object.getOwnPropertyDescriptor(value, key)?.value, depth + 1)}`
  }
  return isList ? `[${text}]` : `{${text}}`
}

const clip = (text: string, width: number): string => (text.length > width ? `${text.slice(0, width - 1)}…` : text)
