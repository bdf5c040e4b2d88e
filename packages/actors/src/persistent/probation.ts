// Counts the crashes in which a key's `started` hook or stored messages were under way, and sets their cause aside.
//
// A crash stores nothing, so it is counted beforehand, and the count is taken back when the work has ended. Only a key
// that wakes to messages from before a crash pays that commit. After two counted crashes, it announces each message by
// itself, and runs it apart from other suspects (core/failover/suspects.ts).
//
// Invariants:
// - The record is a receipt: a claim brings it along, a key without state can have it, and other releases ignore it.
// - Work is set aside only after two crashes in which it was the only suspect that ran in its process.
// - What is set aside is a failing message. Each further try costs at most one crash, and doubles its pause.
import { TroupeError } from '../core/errors.ts'
import { SUSPECT_CRASHES } from '../core/failover/suspects.ts'
import type { Claimed, MessageChange, StoredMessage } from '../store/contract.ts'
import type { Activation } from './activation.ts'
import { Changes } from './changes.ts'
import type { CallBody } from './messages/message-body.ts'
import { backoffMs } from '../client/backoff.ts'

/** The name of the receipt. It sorts before those of calls, so it is in the claim's page. */
const RECORD = '!crashes'
/** Names the hook as a suspect, and the failing reminder that stands for it. No reminder of a handler has this name. */
const STARTED = '/started'
const MAX_CRASHES = SUSPECT_CRASHES + 3
const FIRST_PAUSE_MS = 600_000
const MAX_PAUSE_MS = 86_400_000
const RECORD_RETENTION_MS = 30 * 86_400_000

/** This is a stored format. */
interface CrashRecord {
  /** The crashes in a row, including the one that would end the work under way. */
  readonly crashes: number
  /** The name of the message that is under way, if it was announced by itself. */
  readonly suspect?: string | undefined
  /** By name: how often each has been set aside, and until when. */
  readonly setAside: readonly (readonly [name: string, SetAside])[]
}
interface SetAside {
  readonly times: number
  readonly until: number
}

/** Returns the probation of a key that has just been claimed, if it needs one. `hasHook`: the user's code has `started`. */
export function probationOf(activation: Activation, claimed: Claimed, hasHook: boolean): Probation | undefined {
  const stored = claimed.receipts.find(({ name }) => name === RECORD)
  const { lastCrashAt } = activation.core.suspects
  // a singleton starts without a message
  const mayHaveCrashed = claimed.inbox.messages.some(({ due }) => due < lastCrashAt) || (hasHook && !activation.key)
  if (stored === undefined && !mayHaveCrashed) return undefined
  const record = stored === undefined ? { crashes: 0, setAside: [] } : (JSON.parse(stored.value) as CrashRecord)
  return new Probation(activation, record, hasHook)
}

export class Probation {
  readonly #activation: Activation
  readonly #hasHook: boolean
  readonly #setAside: Map<string, SetAside>
  /** The counted crashes before this activation, and what was announced in the last of them. */
  #crashes: number
  readonly #lastSuspect: string | undefined
  /** True while the stored record counts a crash that has not happened. */
  #isCounting = false
  /** The suspect that waits for its slot, or runs. */
  #trial: { readonly name: string; readonly release: () => void } | undefined

  constructor(activation: Activation, { crashes, suspect, setAside }: CrashRecord, hasHook: boolean) {
    this.#activation = activation
    this.#hasHook = hasHook
    this.#setAside = new Map(setAside)
    this.#crashes = crashes
    this.#lastSuspect = suspect
  }

  get hasSetAside(): boolean {
    return this.#setAside.size > 0
  }

  /** Resolves with the messages to handle once the key may start. Rejects if its hook is set aside. */
  async beforeStart(claimed: readonly StoredMessage[]): Promise<StoredMessage[]> {
    const activation = this.#activation
    const culprit = this.#crashes >= MAX_CRASHES ? this.#lastSuspect : undefined
    const messages = claimed.filter(({ name }) => name !== culprit)
    if (culprit !== undefined) this.#putAside(culprit)
    const { until = 0 } = this.#setAside.get(STARTED) ?? {}
    // an operator's retry makes the hook's reminder ready early
    if (until > activation.data.now() && !messages.some(({ name }) => name === STARTED)) {
      const text = `${activation.id} is set aside until ${new Date(until).toISOString()}: ${reasonFor(STARTED)}`
      throw new TroupeError('set-aside', text, { actor: activation.id, ran: 'no' })
    }
    if (until > 0 || (this.#hasHook && this.#isSuspect(STARTED)))
      await new Promise<void>(done => this.#announce(STARTED, done))
    else if (this.#crashes < SUSPECT_CRASHES) {
      this.#store(this.#crashes + 1)
      await activation.data.stored()
    }
    return messages.filter(({ name }) => name !== STARTED)
  }

  /** True if the message may start. Otherwise `retry` is called when it may: ask again only then. */
  admits(name: string, retry: () => void): boolean {
    if (this.#trial?.name === name) return true
    // the message that was announced may have been cancelled, or be unreadable
    this.survived(this.#trial?.name)
    if (!this.#isSuspect(name)) return true
    this.#announce(name, retry)
    return false
  }

  /** Notes that the hook or a message's turn has ended without a crash. */
  survived(name: string = STARTED): void {
    if (this.#trial?.name !== name) return
    const { release } = this.#trial
    this.#trial = undefined
    const wasSetAside = this.#setAside.delete(name)
    const changes: MessageChange[] = wasSetAside && name === STARTED ? [{ kind: 'delete', name }] : []
    this.#store(this.#crashes, this.#lastSuspect, changes)
    // until that is stored, a crash by the next suspect would count against this one
    this.#activation.commits.after(release)
  }

  /** Takes the count back, as the key has handled a page of messages, or stops in order. */
  pass(): void {
    this.#trial?.release()
    this.#trial = undefined
    if (this.#isCounting || this.#crashes > 0) this.#store(0)
    this.#crashes = 0
  }

  #isSuspect(name: string): boolean {
    return this.#crashes >= SUSPECT_CRASHES || this.#setAside.has(name)
  }

  /** Waits for a slot, counts a crash against `name`, and calls `start` once that is stored. */
  #announce(name: string, start: () => void): void {
    const { core, commits } = this.#activation
    const inherited = name === this.#lastSuspect ? this.#crashes : Math.min(this.#crashes, SUSPECT_CRASHES + 1)
    const crashes = this.#setAside.has(name) ? MAX_CRASHES - 1 : inherited
    const release = core.suspects.admit(crashes, true, () => {
      this.#store(crashes + 1, name)
      commits.after(start)
    })
    this.#trial = { name, release }
  }

  #putAside(name: string): void {
    const activation = this.#activation
    const { times = 0 } = this.#setAside.get(name) ?? {}
    const until = activation.data.now() + backoffMs(FIRST_PAUSE_MS, times, MAX_PAUSE_MS)
    const error = reasonFor(name)
    const changes: MessageChange[] = [{ kind: 'fail', name, tries: MAX_CRASHES + times, error, retryAt: until }]
    const body = JSON.stringify({ method: 'started', args: [] } satisfies CallBody)
    if (name === STARTED) changes.unshift({ kind: 'remind', name, body, due: activation.data.now() })
    this.#setAside.set(name, { times: times + 1, until })
    this.#store((this.#crashes = 0), undefined, changes)
    const what = name === STARTED ? 'the actor' : `the stored message '${name}'`
    activation.data.log('error', `${what} is set aside until ${new Date(until).toISOString()}: ${error}`)
  }

  #store(crashes: number, suspect?: string, messages: readonly MessageChange[] = []): void {
    const now = this.#activation.data.now()
    // a message that was discarded never gets its trial
    const setAside = [...this.#setAside].filter(([, { until }]) => until + RECORD_RETENTION_MS > now)
    const value = JSON.stringify({ crashes, suspect, setAside } satisfies CrashRecord)
    const changes = new Changes()
    changes.addReceipt({ name: RECORD, value, expires: crashes + setAside.length > 0 ? now + RECORD_RETENTION_MS : 0 })
    for (const change of messages) changes.changeMessage(change)
    this.#isCounting = crashes > 0
    this.#activation.commits.add(changes)
  }
}

const reasonFor = (name: string): string =>
  `its ${name === STARTED ? 'started hook' : 'handler'} keeps ending its process or thread`
