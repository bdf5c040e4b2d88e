// 50,000 transfers between 1,000 accounts. An account takes no other message until the other one has confirmed.
// The cost of an ask in a turn.
//
// Checked: every balance is right.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { below, check, nextSeed, PATIENT, size } from './program.ts'

const ACCOUNTS = 1_000
const TRANSFERS = size(50_000, 500)

interface Teller {
  booked(): void
}
interface Payee {
  receive(amount: number): void
}
const account = behavior(import.meta, {
  name: 'account',
  state: (teller: Ref<Teller>) => ({ teller, balance: 0 }),
  handlers: {
    async pay(ctx, to: Ref<Payee>, amount: number) {
      ctx.state.balance -= amount
      await to.ask.receive(amount)
      ctx.state.teller.tell.booked()
    },
    receive(ctx, amount: number) {
      ctx.state.balance += amount
    },
    balance: ctx => ctx.state.balance,
  },
})
const teller = behavior(import.meta, {
  name: 'teller',
  state: () => ({
    accounts: [] as Ref<typeof account>[],
    expected: new Array<number>(ACCOUNTS).fill(0),
    booked: 0,
    done: undefined as Later<void> | undefined,
  }),
  handlers: {
    run(ctx) {
      const { accounts, expected } = ctx.state
      for (let i = 0; i < ACCOUNTS; i++) accounts.push(ctx.spawn(account, ctx.self))
      let seed = 1
      for (let i = 0; i < TRANSFERS; i++) {
        // always to a higher number, so that no two wait for each other
        const from = below((seed = nextSeed(seed)), ACCOUNTS * 0.8)
        const to = from + Math.max(1, below((seed = nextSeed(seed)), ACCOUNTS - from))
        const amount = below((seed = nextSeed(seed)), 1_000)
        expected[from]! -= amount
        expected[to]! += amount
        accounts[from]!.tell.pay(accounts[to]!, amount)
      }
      return (ctx.state.done = ctx.later<void>())
    },
    booked({ state }) {
      if (++state.booked === TRANSFERS) state.done!.resolve()
    },
    async wrong({ state }) {
      const balances = await Promise.all(state.accounts.map(one => one.ask.balance()))
      return balances.filter((balance, i) => balance !== state.expected[i]).length
    },
  },
})

export async function run(system: System): Promise<void> {
  const bank = await system.spawn(teller)
  await bank.with(PATIENT).ask.run()
  check('wrong balances', await bank.ask.wrong(), 0)
  await bank.stop()
}
