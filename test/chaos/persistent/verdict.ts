// Judges a run of `pnpm chaos persistent`: compares what the clients were told with what SQL finds in the store.
//
// Invariants: it is a pure function, and knows nothing of how Troupe stores a turn. Each violation starts with its kind:
// lost, doubled, reordered, overwritten or wrong.
import type { Transfer } from './requests.ts'

export const CLOCKS = ['north', 'east', 'south', 'west']
export const TICK_MS = 1_000

export interface AccountState {
  balance: number
  entries: number
  /** The mark of the last entry. */
  mark: string
}

export interface Entry {
  readonly number: number
  readonly side: 'debit' | 'credit'
  readonly transfer: Transfer
  readonly mark: string
  readonly previous: string
}

/** What a step has done to the outside world, and under which idempotency key. */
export interface Effect {
  readonly run: string
  readonly what: 'reserve' | 'release' | 'ship'
  readonly key: string
}

/** What the clients have asked for. Every call was repeated until it was answered. */
export interface History {
  /** `entry`: the reply, if the client has made the transfer itself. */
  readonly transfers: readonly { readonly transfer: Transfer; readonly entry?: number }[]
  /** By the id of a run: whether it was approved. */
  readonly runs: ReadonlyMap<string, boolean>
}

export interface Books {
  /** Each ledger is in the order of its numbers. */
  readonly accounts: ReadonlyMap<string, { readonly state: AccountState; readonly ledger: readonly Entry[] }>
  /** By clock: the times of its ticks, in the order in which it has handled them. */
  readonly ticks: ReadonlyMap<string, readonly number[]>
  /** Every clock must have ticked after this time. */
  readonly tickedAfter: number
  /** The status of each run. */
  readonly runs: ReadonlyMap<string, string>
  readonly effects: readonly Effect[]
}

export function violationsOf(history: History, books: Books): string[] {
  return [...transfers(history, books), ...order(books), ...ledgers(books), ...clocks(books), ...runs(history, books)]
}

const entriesOf = ({ accounts }: Books): Entry[] => [...accounts.values()].flatMap(({ ledger }) => ledger)

/** Each transfer is debited once and credited once, in the entry that its reply has named. */
function* transfers(history: History, books: Books): Generator<string> {
  const booked = Map.groupBy(entriesOf(books), ({ side, transfer }) => `${side} of ${transfer.id}`)
  for (const { transfer, entry } of history.transfers) {
    for (const side of ['debit', 'credit']) {
      const what = `${side} of ${transfer.id}`
      const found = booked.get(what) ?? []
      booked.delete(what)
      if (found.length === 0) yield `lost: the ${what}`
      else if (found.length > 1) yield `doubled: the ${what} is booked ${found.length} times`
      else if (side === 'debit' && entry !== undefined && entry !== found[0]!.number)
        yield `wrong: the ${what} was answered as entry ${entry}, and is entry ${found[0]!.number}`
    }
  }
  for (const what of booked.keys()) yield `wrong: nobody has asked for the ${what}`
}

/** An account gets the credits from another one in the order of that one's debits. */
function* order(books: Books): Generator<string> {
  const entries = entriesOf(books)
  const debits = new Map(entries.filter(({ side }) => side === 'debit').map(one => [one.transfer.id, one.number]))
  const latest = new Map<string, number>()
  for (const { side, transfer } of entries) {
    const [pair, debit] = [`${transfer.from} to ${transfer.to}`, debits.get(transfer.id)]
    if (side === 'debit' || debit === undefined) continue
    if (debit < (latest.get(pair) ?? 0)) yield `reordered: ${transfer.id} from ${pair} has come after a later one`
    latest.set(pair, debit)
  }
}

/** A ledger is one chain of entries, and the state is its sum. */
function* ledgers({ accounts }: Books): Generator<string> {
  for (const [key, { state, ledger }] of accounts) {
    for (const [at, { number, previous }] of ledger.entries()) {
      if (previous !== (ledger[at - 1]?.mark ?? ''))
        yield `overwritten: entry ${number} of ${key} does not follow the one before it`
    }
    const sum = ledger.reduce((all, { side, transfer }) => all + (side === 'credit' ? 1 : -1) * transfer.amount, 0)
    if (state.balance !== sum || state.entries !== ledger.length || state.mark !== (ledger.at(-1)?.mark ?? ''))
      yield `wrong: ${key} has ${state.balance} after ${state.entries} entries, its ledger ${sum} after ${ledger.length}`
  }
}

function* clocks({ ticks, tickedAfter }: Books): Generator<string> {
  for (const key of CLOCKS) {
    const times = ticks.get(key) ?? []
    if (!(times.at(-1)! > tickedAfter)) yield `lost: the reminder of the clock ${key}, which has stopped`
    for (const [at, time] of times.entries()) {
      const gap = at === 0 ? TICK_MS : time - times[at - 1]!
      if (gap !== TICK_MS)
        yield `${gap > TICK_MS ? 'lost' : 'doubled'}: tick ${at + 1} of the clock ${key} is ${gap} ms after the last`
    }
  }
}

/** A run ends as its signal says. A step may be done again, but only under its first key. */
function* runs(history: History, books: Books): Generator<string> {
  const effects = Map.groupBy(books.effects, ({ run }) => run)
  for (const [id, isApproved] of history.runs) {
    const [status, steps] = isApproved ? ['done', 'reserve, ship'] : ['failed', 'reserve, release']
    if (books.runs.get(id) !== status) yield `wrong: the run ${id} is ${books.runs.get(id) ?? 'missing'}, not ${status}`
    const distinct = new Map(effects.get(id)?.map(({ what, key }) => [`${what} ${key}`, what]))
    const done = [...distinct.values()].join(', ')
    if (done !== steps) yield `wrong: the run ${id} has done '${done}', not '${steps}'`
  }
}
