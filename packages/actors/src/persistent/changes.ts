// What one or more transactions of a key have changed, and the effects that wait until it is stored.
//
// Invariants:
// - Storing the result of `absorb` equals storing both parts in order.
// - Collections are created on first use, as most turns change only the state.
import type { TroupeError } from '../core/errors.ts'
import type {
  ActorKey,
  Commit,
  JsonText,
  MessageChange,
  Receipt,
  StoredMessage,
  StoredTell,
} from '../store/contract.ts'
import type { IndexedState } from '../store/index-contract.ts'

/** Runs after the commit, or with an error if there will be none. */
export type Effect = (error?: TroupeError) => void

/** A state as the store holds it. */
export interface StateRecord {
  readonly state: JsonText
  readonly version: number
  readonly status: string | undefined
  readonly index?: IndexedState
}

/** The estimated overhead of a row, message or effect, in characters. */
const ITEM_CHARS = 64

export class Changes {
  /** True if the key's earlier state, rows and reminders are deleted before the rest applies. */
  forgets = false
  state: StateRecord | undefined = undefined
  /** By name. Null deletes the row. */
  rows: Map<string, JsonText | null> | undefined = undefined
  /** The changes of each stored message, in order. */
  messages: Map<string, MessageChange[]> | undefined = undefined
  receipts: Receipt[] | undefined = undefined
  tells: StoredTell[] | undefined = undefined
  events: JsonText[] | undefined = undefined
  readonly effects: Effect[] = []
  /** The number of turns that wait for these changes to be stored. */
  turns = 1
  /** An upper estimate of the size, without the state. */
  chars = 0
  /** True if these changes only record failed attempts and published events, which no handler can see. */
  isBookkeeping = false
  /** The first stored message that these transactions have handled. */
  cause: StoredMessage | undefined = undefined
  /** Is called when the transaction has saved its state, so that these changes are complete. */
  onSaved: (() => void) | undefined = undefined

  get hasOnlyReceipts(): boolean {
    const { state, rows, messages, tells, events } = this
    return !this.forgets && this.effects.length === 0 && (state ?? rows ?? messages ?? tells ?? events) === undefined
  }
  get isEmpty(): boolean {
    const { state, rows, messages, receipts, tells, events } = this
    return !this.forgets && (state ?? rows ?? messages ?? receipts ?? tells ?? events) === undefined
  }
  /** True if a row or a reminder is written. Only a key that has a stored state may own those. */
  get needsState(): boolean {
    if (this.rows?.values().some(value => value !== null)) return true
    return this.messages?.values().some(list => list.at(-1)!.kind === 'remind') === true
  }

  setRow(name: string, value: JsonText | null): void {
    ;(this.rows ??= new Map()).set(name, value)
    this.chars += ITEM_CHARS + name.length + (value?.length ?? 0)
  }
  changeMessage(change: MessageChange): void {
    this.chars += ITEM_CHARS + change.name.length + (change.kind === 'remind' ? change.body.length : 0)
    const earlier = (this.messages ??= new Map()).get(change.name) as MessageChange[] | undefined
    const replacesAll = change.kind === 'delete' || (change.kind === 'remind' && change.keepTime !== true)
    if (earlier === undefined || replacesAll) return void this.messages.set(change.name, [change])
    const last = earlier.at(-1)!
    if (last.kind === 'remind' && change.kind === 'remind' && last.rule === change.rule)
      earlier[earlier.length - 1] = { ...last, body: change.body }
    else earlier.push(change)
  }
  addReceipt(receipt: Receipt): void {
    ;(this.receipts ??= []).push(receipt)
    this.chars += ITEM_CHARS + receipt.name.length + receipt.value.length
  }
  addTell(tell: StoredTell): void {
    ;(this.tells ??= []).push(tell)
    this.chars += ITEM_CHARS + tell.group.length + tell.key.length + tell.body.length
  }
  addEvent(body: JsonText): void {
    ;(this.events ??= []).push(body)
    this.chars += ITEM_CHARS + body.length
  }

  /** Deletes the key's state, rows and reminders, including those that are changed here. */
  forget(): void {
    this.forgets = true
    this.state = this.rows = undefined
    for (const name of this.messages?.keys() ?? []) if (isReminder(name)) this.messages!.delete(name)
  }

  /** Appends the changes of a later transaction. */
  absorb(later: Changes): void {
    this.cause ??= later.cause
    if (later.forgets) this.forget()
    this.state = later.state ?? this.state
    if (later.rows) for (const [name, value] of later.rows) this.setRow(name, value)
    if (later.messages) for (const list of later.messages.values()) for (const one of list) this.changeMessage(one)
    if (later.receipts) for (const receipt of later.receipts) this.addReceipt(receipt)
    if (later.tells) for (const tell of later.tells) this.addTell(tell)
    if (later.events) for (const body of later.events) this.addEvent(body)
    for (const effect of later.effects) this.effects.push(effect)
    this.turns += later.turns
    this.isBookkeeping &&= later.isBookkeeping
  }

  toCommit({ group, key }: ActorKey, epoch: number): Commit {
    const { forgets, state, rows, messages, receipts, tells, events } = this
    return {
      kind: 'commit',
      group,
      key,
      epoch,
      ...state,
      ...(forgets && { forget: true }),
      ...(rows && { rows: [...rows] }),
      ...(messages?.size && { messages: [...messages.values()].flat() }),
      ...(receipts && { receipts }),
      ...(tells && { tells }),
      ...(events && { events }),
    }
  }
}

/** The store names tells and events with a leading `~`. */
const isReminder = (name: string): boolean => !name.startsWith('~')
