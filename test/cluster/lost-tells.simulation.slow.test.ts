// A tell to a group arrives, or is a dead letter that says why, and whether it may have been applied.
import { behavior, type Events, type Ref } from '@troupe/actors'
import { behaviorNamed, keyed } from '@troupe/actors/hosting'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const account = behavior(import.meta, {
  name: 'account',
  state(opening: number) {
    if (opening < 0) throw new Error('an account cannot open with debts')
    return { balance: opening }
  },
  handlers: {
    add: (ctx, by: number) => (ctx.state.balance += by),
    pay: (_, to: Ref<{ add(by: number): number }>, by: number) => to.tell.add(by),
  },
})
const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by), count: ctx => ctx.state.count.value },
  options: { count: { readonly: true } },
})
const inMemory = { durable: false }
type DeadLetter = Events['deadLetter']

/** The node `a`, and its dead letters for the handler `add`. */
function listen(cluster: SimulatedNodes) {
  const a = cluster.system('a')
  const letters: DeadLetter[] = []
  a.on('deadLetter', letter => void (letter.method === 'add' && letters.push(letter)))
  for (const name of cluster.names)
    cluster
      .system(name)
      .on('log', () => {})
      .on('fault', () => {})
  return { a, letters }
}
const saying = (text: string): unknown => expect.stringContaining(text)

test.for(['group', 'key'])('a tell to a %s without a majority says whether it may be applied', async kind => {
  await simulateNodes(1, async cluster => {
    const { a, letters } = listen(cluster)
    await cluster.join('d', { threads: 0 })
    const far = replicated(account, { ...inMemory, replicas: 1, nodes: ['d'] })
    const ref =
      kind === 'group' ? await a.spawn(far, 0) : (await a.spawn(sharded(far, { init: 0, shards: 1 }))).at('ann')
    await ref.ask.add(0)
    const unblock = cluster.block('d')
    ref.tell.add(1)
    await a.sleep(5_000)
    ref.tell.add(10)
    await a.sleep(35_000)
    expect(letters).toMatchObject([
      { to: ref.id, reason: 'expired', ran: 'unknown', detail: saying('not known whether'), count: 1 },
      { to: ref.id, reason: 'expired', ran: 'no', detail: saying('has not been applied'), count: 1 },
    ])
    unblock()
    expect([0, 1]).toContain(await ref.with({ deadline: 20_000 }).ask.add(0))
  })
})

test('a tell to a key that cannot be opened', async () => {
  await simulateNodes(1, async cluster => {
    const { a, letters } = listen(cluster)
    const tooMany = await a.spawn(
      sharded(replicated(account, { ...inMemory, replicas: 15 }), { init: 0, name: 'many' }),
    )
    const inDebt = await a.spawn(sharded(replicated(account, inMemory), { init: -1, name: 'debts' }))
    const logged: string[] = []
    for (const name of cluster.names) cluster.system(name).on('log', ({ text }) => void logged.push(text))
    tooMany.at('ann').tell.add(1)
    await a.sleep(40_000)
    for (let n = 0; n < 2; n++) {
      inDebt.at('bob').tell.add(1)
      await a.sleep(3_000)
    }
    expect(logged.filter(text => text.startsWith('debts/bob could not'))).toEqual([saying('with debts')])
    expect(letters).toMatchObject([
      { to: 'many/ann', reason: 'lost', ran: 'no', detail: saying('nodes') },
      { to: 'debts/bob', reason: 'lost', ran: 'no', detail: saying('could not be opened') },
      { to: 'debts/bob', reason: 'lost', ran: 'no' },
    ])
  })
})

test('over 65,536 tells to a replicated actor on a blocked node wait, and all arrive once it answers', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const { a, letters } = listen(cluster)
      await cluster.join('d', { threads: 0 })
      const ref = await a.spawn(replicated(account, { ...inMemory, replicas: 1, nodes: ['d'] }), 0)
      const unblock = cluster.block('d')
      for (let n = 1; n <= 65_536 + 3; n++) {
        ref.tell.add(1)
        if (n % 8_192 === 0) await a.sleep(1)
      }
      await a.sleep(6_000)
      unblock()
      await a.sleep(5_000)
      expect(await ref.with({ deadline: 60_000 }).ask.add(0)).toBe(65_536 + 3)
      expect(letters).toEqual([])
    },
    { steps: 5_000_000 },
  )
})

test('a burst beyond the limit of a gateway arrives whole', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const { a, letters } = listen(cluster)
      const ref = await a.spawn(replicated(account, { ...inMemory, replicas: 1 }), 0)
      for (let n = 0; n < 80_000; n++) ref.tell.add(1)
      await a.sleep(30_000)
      expect(letters).toEqual([])
      expect(await ref.ask.add(0)).toBe(80_000)
    },
    { steps: 5_000_000 },
  )
})

test('a tell to an available actor with fewer nodes than `least`', async () => {
  await simulateNodes(1, async cluster => {
    const { a, letters } = listen(cluster)
    const open = (name: string) => cluster.system(name).spawn(available(views, { ...inMemory, write: 2, least: 2 }))
    const ref = await open('a')
    ref.tell.add(1)
    await expect(ref.ask.add(1)).rejects.toMatchObject({ code: 'too-few-copies' })
    await a.sleep(100)
    expect(letters).toMatchObject([
      { to: ref.id, reason: 'lost', ran: 'no', detail: saying('1 of the 2 nodes'), count: 1 },
    ])
    expect(await ref.ask.count()).toBe(0)
  })
})

test('a group without a state refuses a plain tell, and gets that of a replicated actor once it has one', async () => {
  await simulateNodes(1, async cluster => {
    const { a, letters } = listen(cluster)
    const payer = await a.spawn(replicated(account, { ...inMemory, name: 'payer' }), 0)
    const payee = keyed(a, account, (await behaviorNamed(a, 'way to replicas')) as never, 'payee').at('')
    const kind = replicated(account, { ...inMemory, name: 'payee' })
    await expect(a.spawn(kind, -1)).rejects.toThrow('debts')
    payee.tell.add(1)
    await payer.ask.pay(payee, 10)
    await a.sleep(5_000)
    expect(letters).toMatchObject([{ to: 'payee', reason: 'lost', ran: 'no', detail: saying('no state yet') }])
    await a.spawn(kind, 0)
    await a.sleep(5_000)
    expect(await payee.ask.add(0)).toBe(10)
  })
})

test('a tell of a replicated actor to a plain key whose node is lost', async () => {
  await simulateNodes(1, async cluster => {
    const { a, letters } = listen(cluster)
    const payer = await a.spawn(replicated(account, { ...inMemory, name: 'payer', replicas: 1, nodes: ['a'] }), 0)
    const payees = await a.spawn(sharded(account, { init: 0, shards: 8 }))
    const keys = Array.from({ length: 12 }, (_, n) => payees.at(String(n)))
    for (const key of keys) await key.ask.add(0)
    cluster.block('c', 1)
    for (const key of keys) await payer.ask.pay(key, 0)
    await a.sleep(100)
    cluster.kill('c')
    await a.sleep(10_000)
    expect(letters).toContainEqual(expect.objectContaining({ ran: 'unknown', detail: saying('is lost') }))
  })
})
