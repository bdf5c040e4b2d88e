// The verdict of `pnpm chaos persistent` accepts right books, and finds each kind of wrong ones.
import { expect, test } from 'vitest'
import type { Transfer } from './requests.ts'
import { type Books, CLOCKS, type Effect, type Entry, type History, violationsOf } from './verdict.ts'

const first: Transfer = { id: 'first', from: 'a', to: 'b', amount: 3 }
const second: Transfer = { id: 'second', from: 'a', to: 'b', amount: 4 }
const history: History = {
  transfers: [{ transfer: first, entry: 1 }, { transfer: second }],
  runs: new Map([['second', false]]),
}

function account(side: Entry['side'], transfers: readonly Transfer[]) {
  const mark = (number: number): string => (number === 0 ? '' : `mark ${number}`)
  const ledger = transfers.map((transfer, at) => ({ number: at + 1, side, transfer, mark: mark(at + 1), previous: mark(at) })) // prettier-ignore
  const balance = transfers.reduce((sum, { amount }) => sum + (side === 'credit' ? amount : -amount), 0)
  return { state: { balance, entries: ledger.length, mark: mark(ledger.length) }, ledger }
}
const [a, b] = [account('debit', [first, second]), account('credit', [first, second])]
const accounts = (changed: object): Partial<Books> => ({ accounts: new Map(Object.entries({ a, b, ...changed })) })
const ticks = (...times: number[]): Books['ticks'] =>
  new Map(CLOCKS.map(key => [key, key === 'north' ? times : [3_000]]))
const effect = (what: Effect['what'], key: string = what): Effect => ({ run: 'second', what, key })

const books: Books = {
  accounts: new Map(Object.entries({ a, b })),
  ticks: ticks(1_000, 2_000, 3_000),
  tickedAfter: 2_500,
  runs: new Map([['second', 'failed']]),
  effects: [effect('reserve'), effect('reserve'), effect('release')],
}

test('right books pass, although a step was done again', () => {
  expect(violationsOf(history, books)).toEqual([])
})

test.for<[string, Partial<Books>]>([
  ['lost: the credit of second', accounts({ b: account('credit', [first]) })],
  ['doubled: the credit of second', accounts({ b: account('credit', [first, second, second]) })],
  ['reordered: first', accounts({ b: account('credit', [second, first]) })],
  [
    'wrong: the debit of first was answered as entry 1',
    accounts({ a: account('debit', [second, first]), b: account('credit', [second, first]) }),
  ],
  ['wrong: nobody has asked', accounts({ c: account('debit', [{ ...first, id: 'third' }]) })],
  ['overwritten: entry 2 of a', accounts({ a: { ...a, ledger: a.ledger.with(0, { ...a.ledger[0]!, mark: 'old' }) } })],
  ['wrong: a has -3', accounts({ a: { ...a, state: account('debit', [first]).state } })],
  ['lost: tick 2', { ticks: ticks(1_000, 3_000) }],
  ['doubled: tick 2', { ticks: ticks(3_000, 3_000) }],
  ['lost: the reminder', { ticks: ticks(1_000, 2_000) }],
  ['lost: the reminder', { ticks: ticks() }],
  ['wrong: the run second is running', { runs: new Map([['second', 'running']]) }],
  ['wrong: the run second has done', { effects: [effect('reserve'), effect('ship')] }],
  ['wrong: the run second has done', { effects: [effect('reserve'), effect('reserve', 'other'), effect('release')] }],
])('%s', ([start, change]) => {
  expect(violationsOf(history, { ...books, ...change })).toEqual([expect.stringMatching(`^${start}`)])
})
