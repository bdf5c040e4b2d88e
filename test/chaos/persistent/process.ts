// One node of `pnpm chaos persistent`. It hosts its share of the groups, and makes the calls that clients send it.
//
// It never repeats a call: the client does, at any node.
import { persistent, type StoreDescription, transaction } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { member, tell } from '../member.ts'
import { LEFT } from '../processes.ts'
import { account, clock, order } from './actors.ts'
import { type Call, JOINT_ACCOUNTS, type Request, type Transfer } from './requests.ts'
import { splitJointCommits } from './split-commits.ts'
import { CLOCKS } from './verdict.ts'

export interface Role {
  readonly store: StoreDescription
  readonly effects: string
  readonly splitsCommits: boolean
}

const SHARDS = 12
/** Short, so that keys also go to rest and wake while faults happen. */
const IDLE_MS = 1_000

const { system, role } = await member(({ node }, role) => ({
  store: (role as Role).store,
  // after all three were killed, none may found a cluster alone
  node: { ...node!, expect: 2 },
}))
system.on('storeChanged', () => {}) // the first process causes these outages
const { effects, splitsCommits } = role as Role
const [accounts, clocks, orders] = await Promise.all([
  system.spawn(sharded(persistent(account), { shards: SHARDS, idle: IDLE_MS })),
  system.spawn(sharded(persistent(clock), { shards: SHARDS })),
  system.spawn(sharded(order, { shards: SHARDS })),
])
if (splitsCommits) splitJointCommits(system, () => tell('split'))

function transact(transfer: Transfer): Promise<number> {
  return transaction(
    system,
    [accounts.at(transfer.from), accounts.at(transfer.to)],
    async (from, to) => {
      await to.ask.book('credit', transfer)
      return await from.ask.book('debit', transfer)
    },
    { idempotencyKey: transfer.id },
  )
}

async function audit(): Promise<number> {
  const refs = JOINT_ACCOUNTS.map(key => accounts.at(key))
  const balances = await transaction(system, refs, (...all) => Promise.all(all.map(({ ask }) => ask.balance())))
  return balances.reduce((sum, balance) => sum + balance)
}

async function make(call: Call): Promise<unknown> {
  if (call.kind === 'transact') return await transact(call.transfer)
  if (call.kind === 'audit') return await audit()
  if (call.kind === 'read') return await accounts.at(call.account).ask.entries()
  if (call.kind === 'approve')
    return await orders.at(call.id).with({ idempotencyKey: 'approval' }).ask.signal('approval', call.isApproved)
  const { transfer } = call
  const [from, to] = [accounts.at(transfer.from), accounts.at(transfer.to)]
  if (call.kind === 'start') return await orders.at(transfer.id).ask.start({ transfer, from, to, effects })
  const { ask } = from.with({ idempotencyKey: transfer.id })
  if (call.kind === 'schedule') return await ask.schedule(transfer, to, call.inMs)
  return await (transfer.amount % 4 === 0 ? ask.readAndTransfer(transfer, to) : ask.transfer(transfer, to))
}

process.on('message', (message: Request | 'leave') => {
  if (message === 'leave') return void system.leave().then(() => process.exit(LEFT))
  const { number, call } = message
  make(call).then(
    value => tell({ response: { number, value: value ?? null } }),
    (error: Error & { code?: string }) => tell({ response: { number, error: error.code ?? String(error) } }),
  )
})
for (const key of CLOCKS) clocks.at(key).tell.wind()
tell('ready')
