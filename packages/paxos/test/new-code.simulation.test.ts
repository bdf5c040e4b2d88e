// Other code opens a group's data, or runs on some of its replicas: the group serves the answered state, or none.
import { randomBytes } from 'node:crypto'
import { type AnyBehavior, behavior, codec, type Context, createSystem, type Ref, type System } from '@troupe/actors'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { stored } from '../src/log/storage.ts'
import { DrivenGroup } from './fixtures/driven-group.ts'

interface State {
  balance: number
  history: unknown[]
}
type Ctx = Context<State, 'interest'>
type Auditor = Ref<{ note(amount: number): void }>
const HANDLERS = {
  deposit: (ctx: Ctx, amount: number) => (ctx.state.balance += amount),
  credit: (ctx: Ctx, amount: number) => void (ctx.state.balance += amount),
  report: (ctx: Ctx) => (ctx.self as unknown as Auditor).tell.note(ctx.state.balance),
  schedule: (ctx: Ctx) => void ctx.after(60_000, 'interest'),
  interest: (ctx: Ctx) => void (ctx.state.balance += 7),
  note: () => {},
  fill: (ctx: Ctx, count: number) => void (ctx.state.history = Array.from({ length: count }, (_, n) => ({ n }))),
  balance: (ctx: Ctx) => ctx.state.balance,
}

let editions = 0
/** The bank, with some edits. */
function bank(handlers: object = {}, parts: object = {}): AnyBehavior {
  const all = Object.entries({ ...HANDLERS, ...handlers }).filter(([, handler]) => handler !== undefined)
  return behavior(import.meta, {
    name: `bank ${++editions}`,
    state: (): State => ({ balance: 0, history: [] }),
    handlers: Object.fromEntries(all),
    options: { balance: { readonly: true } },
    ...parts,
  } as never)
}
const OLD = bank()
const FEE = bank({
  deposit: (ctx: Ctx, amount: number) => (ctx.state.balance += amount - 10),
  credit: (ctx: Ctx, amount: number) => void (ctx.state.balance += amount - 10),
})
const COMPATIBLE = bank(
  { added: () => 1, balance: (ctx: Ctx) => Number(ctx.state.balance) },
  { state: (): State => ({ history: [], balance: 0 }) },
)
const RANDOM = bank({ credit: (ctx: Ctx) => void ctx.state.history.push(randomBytes(8).toString('hex')) })
const CENTS = bank(
  {
    deposit: (ctx: Context<{ cents: number }>, amount: number) => (ctx.state.cents += amount * 100) / 100,
    balance: (ctx: Context<{ cents: number }>) => ctx.state.cents / 100,
  },
  { version: 2, upgrade: (from: number, old: State) => ({ cents: from === 1 ? old.balance * 100 : NaN }) },
)

class Money {
  cents = 0
}
class StorableMoney extends Money {}
codec(StorableMoney, {
  name: 'storable money',
  pack: ({ cents }) => cents,
  unpack: (cents: number) => Object.assign(new StorableMoney(), { cents }),
})
/** A bank that keeps its balance in an instance of a class. */
function bankOf(Kind: typeof Money, fee: number): AnyBehavior {
  const deposit = (ctx: Context<Money[]>, amount: number): number =>
    ((ctx.state[0] ??= new Kind()).cents += amount - fee)
  return bank({ deposit }, { state: () => [] })
}

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 0 })))
afterAll(() => system.close())

function opened(replicas: number, code = OLD, options = {}): DrivenGroup {
  const group = new DrivenGroup(system, replicas, options)
  reopen(group, code)
  return group
}
function reopen(group: DrivenGroup, code: AnyBehavior): void {
  group.start(code)
  group.open()
}
const refusal = (text: RegExp): unknown =>
  expect.objectContaining({ code: 'group-refused', ran: 'no', message: expect.stringMatching(text) })

describe.each([1, 3])('with %i replicas', replicas => {
  test.each<[string, (group: DrivenGroup) => void]>([
    ['a close', group => group.close()],
    ['a close of the followers first', group => group.close([...group.followers, group.leader!])],
    ['a pause and a kill', group => [group.wait(300), group.kill()]],
  ])('after %s, new code finds the answered state', (_, end) => {
    const group = opened(replicas)
    for (let n = 0; n < 5; n++) group.ask('deposit', 100)
    end(group)
    reopen(group, FEE)
    expect([group.read('balance'), group.ask('deposit', 100)]).toEqual([500, 590])
    group.wait(2_000)
    for (const member of group.members) expect(group.stale(member, 'balance')).toBe(590)
  })

  test.each<[string, AnyBehavior, (group: DrivenGroup) => unknown, RegExp]>([
    ['another reply', FEE, group => group.ask('deposit', 100), /the handler 'deposit' gives another reply/],
    ['another state', FEE, group => group.ask('credit', 100), /the handler 'credit' makes another state/],
    ['another state after a tell', FEE, group => group.tell('credit', 100), /the handler 'credit'/],
    ['a removed handler', bank({ credit: undefined }), group => group.tell('credit', 1), /the handler 'credit'/],
    [
      'another message',
      bank({ report: (ctx: Ctx) => (ctx.self as unknown as Auditor).tell.note(-1) }),
      group => group.ask('report'),
      /the handler 'report' gives another reply, or sends other messages/,
    ],
    [
      'another timer',
      bank({ schedule: (ctx: Ctx) => void ctx.after(1, 'interest') }),
      group => group.ask('schedule'),
      /the handler 'schedule'/,
    ],
    ['another first state', bank({}, { state: () => ({ balance: 1, history: [] }) }), () => {}, /state\(\) or started/],
    ['a later version', CENTS, group => group.ask('deposit', 1), /start version 1, the code that answered/],
    [
      'a later version with the same handlers',
      bank({}, { version: 2, upgrade: (_: number, old: State) => ({ ...old, balance: old.balance * 100 }) }),
      group => group.ask('deposit', 1),
      /start version 1/,
    ],
  ])('a kill right after the last answer, and %s: it refuses, and the old code opens it', (_, code, call, text) => {
    const group = opened(replicas)
    call(group)
    const told = [...group.told]
    const answered = group.read('balance')
    group.kill()
    expect(() => reopen(group, code)).toThrow(refusal(text))
    expect(() => group.ask('deposit', 1)).toThrow(refusal(/start .* that answered these calls/))
    expect(() => group.read('balance')).toThrow(refusal(text))
    group.wait(2_000)
    for (const member of group.members) expect(() => group.stale(member, 'balance')).toThrow(refusal(text))
    expect([...group.told]).toEqual(told)
    group.close()
    reopen(group, OLD)
    expect(group.read('balance')).toBe(answered)
    group.close()
    reopen(group, FEE)
    expect(group.read('balance')).toBe(answered)
  })

  test('the very last call before a kill is checked, also without the replica that answered it', () => {
    const group = opened(replicas)
    for (let n = 0; n < 20; n++) group.ask('deposit', 1)
    group.ask('deposit', 5_000)
    const others = replicas === 1 ? group.members : group.followers
    group.kill()
    const deposit = (ctx: Ctx, amount: number): number => (ctx.state.balance += Math.min(amount, 1_000))
    group.start(bank({ deposit }), others)
    expect(() => group.open()).toThrow(refusal(/'deposit'/))
  })

  test('a changed handler shows in a large state, which is not hashed after each call', () => {
    const group = opened(replicas)
    group.ask('fill', 5_000)
    for (let n = 0; n < 110; n++) group.ask('note')
    group.tell('credit', 100)
    group.kill()
    expect(() => reopen(group, FEE)).toThrow(refusal(/'credit'/))
  })

  test('compatible code opens it after a kill, without a line in the log', () => {
    const group = opened(replicas, OLD, { compactAfter: 7 })
    for (let n = 1; n <= 30; n++) {
      group.ask(['deposit', 'credit', 'report', 'schedule', 'balance'][n % 5]!, 1)
      if (n % 4 !== 0) continue
      group.kill()
      reopen(group, n % 8 === 0 ? OLD : COMPATIBLE)
    }
    expect([group.read('balance'), group.logged]).toEqual([12, []])
  })

  test('a handler that is not deterministic is named, and acceptReplay opens the group', () => {
    const group = opened(replicas, RANDOM)
    group.ask('deposit', 5)
    group.ask('credit')
    group.kill()
    expect(() => reopen(group, RANDOM)).toThrow(refusal(/'credit'.*randomBytes.*acceptReplay/))
    group.acceptReplay()
    expect(group.ask('deposit', 1)).toBe(6)
    group.wait(1_000)
    group.kill()
    reopen(group, OLD)
    expect(group.read('balance')).toBe(6)
  })

  test('a stored state is upgraded once, and does not go back', () => {
    const group = opened(replicas)
    group.ask('deposit', 5)
    group.close()
    reopen(group, CENTS)
    expect(group.ask('deposit', 1)).toBe(6)
    group.kill()
    expect(() => reopen(group, OLD)).toThrow(refusal(/written by version 2/))
    group.close()
    reopen(group, CENTS)
    group.wait(2_000)
    group.close()
    expect(() => reopen(group, OLD)).toThrow(refusal(/written by version 2 of .*, and this node runs version 1/))
    group.close()
    reopen(group, CENTS)
    expect(group.read('balance')).toBe(6)
  })

  test('a refusal that only upgrade causes blames no other code', () => {
    const group = opened(replicas)
    group.kill()
    const code = bank({}, { version: 2, upgrade: (_: number, old: State) => ({ ...old, owner: '' }) })
    expect(() => reopen(group, code)).toThrow(refusal(/because upgrade\(\) gets no snapshot of version 1/))
  })

  test.each<[string, (group: DrivenGroup) => void]>([
    ['a close', group => group.close()],
    ['a pause and a kill', group => [group.wait(1_000), group.kill()]],
  ])('a state that cannot be stored: after %s the refusal says so, and its advice works', (_, end) => {
    const group = opened(replicas, bankOf(Money, 0), { compactAfter: 50 })
    group.ask('deposit', 100)
    end(group)
    const advice = /cannot be stored: .*Money.*register a codec.*acceptReplay/
    expect(() => reopen(group, bankOf(StorableMoney, 10))).toThrow(refusal(advice))
    group.close()
    group.start(bankOf(StorableMoney, 0))
    group.acceptReplay()
    group.open()
    group.close()
    reopen(group, bankOf(StorableMoney, 10))
    expect(group.ask('deposit', 100)).toBe(190)
  })

  test('a state that cannot be stored costs a warning when the log is due to be shortened', () => {
    const group = opened(replicas, bankOf(Money, 0), { compactAfter: 7 })
    for (let n = 1; n <= 30; n++) expect(group.ask('deposit', 1)).toBe(n)
    expect(group.logged).toEqual(group.members.map(() => expect.stringMatching(/^warn .*cannot be stored/)))
  })

  test('a fault and a log line are reported once, and not again by a replay or the next leader', () => {
    const credit = (ctx: Ctx): never => {
      ctx.log.info('crediting')
      throw new Error('bug')
    }
    const code = bank({ credit })
    const group = opened(replicas, code)
    for (let n = 1; n <= 4; n++) {
      expect(() => group.tell('credit')).toThrow(/bug/)
      const killed = n % 2 === 0 ? group.members : [group.leader!]
      group.kill(killed)
      group.start(code, killed)
      group.open()
      group.wait(2_000)
      expect([group.reports.length, group.lines.length]).toEqual([n, n])
    }
  })

  test('a stored timer whose handler is gone is reported at the start, and when it is due', () => {
    const group = opened(replicas)
    group.ask('schedule')
    group.close()
    reopen(group, bank({ interest: undefined }))
    expect(group.reports.splice(0)).toEqual([{ kind: 'missingHandlers', methods: ['interest'] }])
    group.wait(61_000)
    group.fireTimers()
    expect(group.reports).toEqual([{ kind: 'deadLetter', method: 'interest', reason: 'unknown' }])
  })

  test('objects without a prototype have none after a restart', () => {
    type Books = Map<string, Record<string, number>[]>
    const deposit = ({ state }: Context<Books>, who: string): number => {
      const book = state.get('books')![0]!
      return (book[who] = (book[who] ?? 0) + 1)
    }
    const code = bank({ deposit }, { state: (): Books => new Map([['books', [Object.create(null)]]]) })
    const group = opened(replicas, code)
    for (const who of ['constructor', '__proto__', 'valueOf']) {
      expect(group.ask('deposit', who)).toBe(1)
      group.close()
      reopen(group, code)
      expect(group.ask('deposit', who)).toBe(2)
    }
  })

  test('a replicated state keeps its getters and the options of its refs across a restart', () => {
    const state = () => ({
      amounts: [] as number[],
      self: undefined as { limits?: { deadline: number } } | undefined,
      get count() {
        return this.amounts.length
      },
    })
    const deposit = (ctx: Context<ReturnType<typeof state>>, amount: number): unknown[] => {
      ctx.state.amounts.push(amount)
      ctx.state.self ??= ctx.self.with({ deadline: 123 }) as never
      return [ctx.state.count, ctx.state.self.limits?.deadline]
    }
    const code = bank({ deposit }, { state })
    const group = opened(replicas, code)
    for (const count of [1, 2, 3]) {
      expect(group.ask('deposit', 5)).toEqual([count, 123])
      group.close()
      reopen(group, code)
    }
  })

  test('log time includes the time for which the group was down', () => {
    const clocked = bank({ time: (ctx: Ctx) => ctx.now() })
    const group = opened(replicas, clocked)
    group.ask('deposit', 5)
    group.kill()
    group.wait(3_600_000)
    reopen(group, clocked)
    expect(group.now - (group.ask('time') as number)).toBeLessThan(100)
  })

  test('an upgrade that throws leaves the data as it was', () => {
    const group = opened(replicas)
    group.ask('deposit', 5)
    group.close()
    const upgrade = (): never => {
      throw new Error('oops')
    }
    expect(() => reopen(group, bank({}, { version: 2, upgrade }))).toThrow(refusal(/upgrade\(1, …\) threw: .*oops/))
    group.close()
    reopen(group, OLD)
    expect(group.read('balance')).toBe(5)
  })
})

test('one voter needs one write for a call and its checksum, and a busy group of three no second round', () => {
  for (const replicas of [1, 3]) {
    const group = opened(replicas)
    for (let n = 0; n < 400; n++) group.ask('deposit', 1)
    const before = group.writesOf(group.leader!)
    for (let n = 0; n < 200; n++) group.ask('deposit', 1)
    expect(group.writesOf(group.leader!) - before).toBeLessThan(replicas === 1 ? 201 : 215)
  }
})

describe('replicas with different code', () => {
  test.each([true, false])(
    'a follower names the handler, and serves the state of the leader (durable: %s)',
    isDurable => {
      const group = new DrivenGroup(system, 3, { isDurable })
      const follower = group.members[2]!
      group.start(OLD, group.members.slice(0, 2))
      group.start(FEE, [follower])
      group.open()
      for (let n = 1; n <= 20; n++) {
        group.ask('credit', 100)
        expect(((group.stale(follower, 'balance') as number | undefined) ?? 0) % 100).toBe(0)
        group.wait(n * 5)
      }
      group.wait(1_000)
      expect(group.stale(follower, 'balance')).toBe(2_000)
      expect(group.logged).toEqual([expect.stringMatching(/^error bank: on the replica .*'credit'.*different code/)])
    },
  )

  test.each([
    ['compatible code', COMPATIBLE, /^$/],
    ['a later version of the same state', bank({}, { version: 2, upgrade: (_: number, old: State) => old }), /^info /],
    ['a changed handler', FEE, /^error .*'deposit'/],
    ['a later version', CENTS, /^info /],
  ])('a rolling update to %s keeps each answer, whoever leads', (_, code, line) => {
    for (const order of ['leader first', 'leader last']) {
      const group = opened(3)
      const members = [group.leader!, ...group.followers]
      let balance = 0
      for (const member of order === 'leader first' ? members : members.toReversed()) {
        for (let n = 0; n < 150; n++) balance = group.ask('deposit', 100) as number
        group.close([member])
        group.start(code, [member])
        expect(group.read('balance')).toBe(balance)
        group.wait(100)
      }
      group.wait(2_000)
      for (const member of members) expect(group.stale(member, 'balance')).toBe(balance)
      for (const text of group.logged) expect(text).toMatch(line)
    }
  })
})

describe.each([1, 3])('a field that new code adds to state(), with %i replicas', replicas => {
  type Fees = Context<{ fees: number; limits: Record<string, number> }>
  const handlers = {
    charge: (ctx: Fees) => (ctx.state.fees += 1),
    lift: (ctx: Fees) => delete ctx.state.limits['day'],
    limits: (ctx: Fees) => ({ ...ctx.state.limits }),
  }
  const options = { balance: { readonly: true }, limits: { readonly: true } }
  const withState = (more: object): AnyBehavior =>
    bank(handlers, { options, state: () => ({ balance: 0, history: [], ...structuredClone(more) }) })
  const [BEFORE, AFTER] = [withState({ limits: { day: 1 } }), withState({ fees: 5, limits: { day: 1, week: 7 } })]

  test('gets its default before any call, on all replicas, and again in a replay', () => {
    const group = opened(replicas, BEFORE)
    group.ask('deposit', 100)
    group.close()
    reopen(group, AFTER)
    expect([group.read('limits'), group.ask('charge')]).toEqual([{ day: 1, week: 7 }, 6])
    group.kill()
    reopen(group, AFTER)
    expect([group.ask('charge'), group.read('balance')]).toEqual([7, 100])
    group.wait(2_000)
    for (const member of group.members) expect(group.stale(member, 'limits')).toEqual({ day: 1, week: 7 })
    expect(group.logged).toEqual([])
  })
  test('is not confused with a field that a handler has deleted', () => {
    const group = opened(replicas, BEFORE)
    group.ask('lift')
    for (const code of [BEFORE, AFTER, AFTER]) {
      group.close()
      reopen(group, code)
      group.ask('deposit', 1)
    }
    expect(group.ask('limits')).toEqual({ week: 7 })
  })
  test.runIf(replicas > 1)('gets its default before a call that a lost leader has left undecided', () => {
    const group = opened(replicas, BEFORE)
    const [old, followers] = [group.leader!, group.followers]
    for (const member of followers) {
      group.close([member])
      group.start(AFTER, [member])
      group.wait(3_000)
    }
    expect(group.leader).toBe(old)
    group.network = (from, _to, message) => {
      if (from === old && message.kind === 'accept' && message.entries.length > 0) group.kill([old])
      return [0.2]
    }
    expect([group.ask('charge'), group.ask('charge')]).toEqual([6, 7])
    group.kill()
    reopen(group, AFTER)
    expect([group.ask('charge'), group.logged]).toEqual([8, []])
  })
  test('is in a snapshot by the time of the first reply', () => {
    const group = opened(replicas, BEFORE)
    group.close()
    const slotOf = (member: string): number => group.disks.get(member)!.snapshot!.slot
    const before = Math.max(...group.members.map(slotOf))
    reopen(group, AFTER)
    expect(slotOf(group.leader!)).toBeGreaterThan(before)
  })
  test.runIf(replicas > 1)('gets its default in a rolling update', () => {
    const group = opened(replicas, BEFORE)
    for (const member of group.members) {
      group.ask('deposit', 100)
      group.close([member])
      group.start(AFTER, [member])
      group.wait(3_000)
    }
    expect([group.ask('charge'), group.read('balance')]).toEqual([6, 300])
  })
})

describe.each([1, 3])(
  'when new code adds a field to state(), and the stored data lacks the init argument, an actor with %i replicas',
  replicas => {
    interface Init {
      readonly rates: { readonly fee: number }
      readonly isGold?: boolean
    }
    /** Snapshots have no init of this size, as those of 0.8.0 have none at all. */
    const INIT = { rates: { fee: 5 }, notes: 'x'.repeat(70_000) }
    const charge = (ctx: Context<{ fees: number }>): number => (ctx.state.fees += 1)
    const withState = (more: (init: Init) => object): AnyBehavior =>
      bank({ charge }, { state: (init: Init) => ({ balance: init.rates.fee, history: [], ...more(init) }) })
    const [BEFORE, AFTER] = [withState(() => ({})), withState(({ rates }) => ({ fees: rates.fee }))]
    function closed(code: AnyBehavior): DrivenGroup {
      const group = new DrivenGroup(system, replicas)
      group.start(code)
      group.open(INIT)
      group.ask('deposit', 100)
      group.wait(2_000)
      group.close()
      // as a compaction does, which drops the entry of the spawn
      for (const [member, disk] of group.disks) {
        const snapshot = disk.snapshot!
        group.disks.set(member, stored(disk, { do: 'snapshot', snapshot, first: snapshot.slot + 1 }))
      }
      return group
    }

    test('refuses asks, and holds tells and timers, until it is spawned again with its init argument', () => {
      const group = closed(BEFORE)
      group.start(AFTER)
      expect(() => group.ask('charge')).toThrow(refusal(/lacks state.fees.* Spawn it again with its init/))
      expect(() => group.tell('charge')).toThrow('the group has not answered')
      expect([group.acting.size, group.logged]).toEqual([0, [expect.stringMatching(/^warn .*state.fees/)]])
      group.open(INIT)
      expect([group.ask('charge'), group.read('balance'), group.acting.size]).toEqual([6, 105, 1])
    })
    test.runIf(replicas > 1)('does not run a call that a lost leader of the old code has left undecided', () => {
      const group = closed(BEFORE)
      group.start(BEFORE)
      group.ask('deposit', 1)
      const [old, followers] = [group.leader!, group.followers]
      for (const member of followers) {
        group.close([member])
        group.start(AFTER, [member])
        group.wait(3_000)
      }
      group.network = (from, _to, message) => {
        if (from === old && message.kind === 'accept' && message.entries.length > 0) group.kill([old])
        return [0.2]
      }
      expect(() => group.ask('charge')).toThrow(/calls of the old code are unfinished. Start that code/)
    })
    test('answers without being spawned again if the code has added no field after all', () => {
      const code = bank({}, { state: ({ isGold }: Init) => ({ balance: 0, ...(isGold && { perks: [] }) }) })
      const group = closed(code)
      group.start(code)
      expect([group.ask('deposit', 1), group.acting.size, group.logged]).toEqual([101, 1, []])
    })
  },
)
