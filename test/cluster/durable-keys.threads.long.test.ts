// `sharded(replicated(b))` with disks, on nodes in this process that end and come back.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { behavior, createSystem, type Member, type Ref, type System } from '@troupe/actors'
import { backup, replicas, replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, onTestFinished, test, vi } from 'vitest'

/** What the replicas have run. `ctx.log` is no witness: it drops the lines of a replica that does not lead just then. */
const deposits: string[] = []
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: {
    add(ctx, by: number) {
      deposits.push(`${ctx.key} got ${by}`)
      return (ctx.state.balance += by)
    },
    addLater: (ctx, ms: number, by: number) => void ctx.after(ms, 'add', by),
    pay: (_, to: Ref<{ add(by: number): number }>, by: number) => to.tell.add(by),
    balance: ctx => ctx.state.balance,
  },
  options: { balance: { readonly: true } },
})
const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
})
const SLOW = { timeout: 60_000 }

class Cluster {
  readonly folder = mkdtempSync(join(tmpdir(), 'troupe-keys-'))
  readonly logged: string[] = []
  /** The groups of which a replica has run, since this was emptied. */
  readonly ran = new Set<string>()
  readonly #systems = new Map<string, System>()

  constructor() {
    deposits.length = 0
    onTestFinished(async () => {
      await this.close(...this.#systems.keys())
      rmSync(this.folder, { recursive: true, force: true })
    })
  }
  async start(name: string): Promise<System> {
    const node = { name, cluster: basename(this.folder), join: [name, ...this.#systems.keys()], within: 60_000 }
    if (this.#systems.size > 0) node.join.shift()
    const system = await createSystem({ threads: 0, dataDir: join(this.folder, name), node })
    system.on('log', ({ text }) => this.logged.push(text)).on('groupChanged', ({ group }) => this.ran.add(group))
    this.#systems.set(
      name,
      system
        .on('nodeChanged', () => {})
        .on('deadLetter', () => {})
        .on('fault', () => {}),
    )
    await this.#settled()
    return system
  }
  async close(...names: string[]): Promise<void> {
    for (const name of names) {
      const system = this.#systems.get(name)!
      this.#systems.delete(name)
      await system.close()
      await this.#settled()
    }
  }
  /** Restores a node from the backup in `from`. */
  restore(name: string, from: string): void {
    rmSync(join(this.folder, name), { recursive: true })
    cpSync(join(from, name), join(this.folder, name), { recursive: true })
  }
  async #settled(): Promise<void> {
    const all = [...this.#systems.values()]
    const seesAll = (nodes: Member[]): boolean => nodes.length === all.length && nodes.every(one => one.state === 'up')
    await vi.waitUntil(() => all.every(one => seesAll(one.nodes())), SLOW)
  }
}
async function accountsOf(system: System, count: number, name = 'accounts') {
  const all = await system.spawn(sharded(replicated(account, { replicas: count }), { name, shards: 2 }))
  return (key: string) => all.at(key).with({ deadline: 60_000 })
}

test('after a restart a key wakes for its timer, and other keys sleep', async () => {
  const cluster = new Cluster()
  const before = await accountsOf(await cluster.start('a'), 1)
  await before('idle').ask.add(1)
  await before('next year').ask.addLater(365 * 86_400_000, 1)
  await before('soon').ask.addLater(1_500, 5)
  await cluster.close('a')
  cluster.ran.clear()
  deposits.length = 0
  await cluster.start('a')
  await expect.poll(() => deposits, SLOW).toContain('soon got 5')
  expect([...cluster.ran]).toEqual(['accounts/soon'])
})

test('a key of three nodes wakes on two of them, sleeps again, and answers the next call', async () => {
  const cluster = new Cluster()
  const first = await cluster.start('a')
  for (const name of ['b', 'c']) await cluster.start(name)
  await (await accountsOf(first, 3))('ann').ask.addLater(5_000, 5)
  await cluster.close('c', 'b', 'a')
  deposits.length = 0
  await cluster.start('b')
  const c = await cluster.start('c')
  await expect.poll(() => deposits, SLOW).toContain('ann got 5')
  const supervisor = { name: 'warden(replica(account))' } as typeof account
  expect(await c.lookup(supervisor, 'accounts/ann')).toBeDefined()
  await expect.poll(() => c.lookup(supervisor, 'accounts/ann'), SLOW).toBeUndefined()
  expect(await (await accountsOf(c, 3))('ann').ask.add(1)).toBe(6)
})

test('a sleeping key fires its timer although a node is lost and another one joins meanwhile', async () => {
  const cluster = new Cluster()
  const first = await cluster.start('a')
  for (const name of ['b', 'c']) await cluster.start(name)
  await (await accountsOf(first, 3))('ann').ask.addLater(10_000, 5)
  await cluster.close('c', 'b', 'a')
  for (const name of ['a', 'b', 'c']) await cluster.start(name)
  const d = await cluster.start('d')
  await cluster.close('a')
  await expect.poll(() => deposits, SLOW).toContain('ann got 5')
  expect(await (await accountsOf(d, 3))('ann').ask.balance()).toBe(5)
})

test('after a restart a key sends the tell that it owes, once the receiver can be reached', async () => {
  const cluster = new Cluster()
  const a = await cluster.start('a')
  const [payers, payees] = [await accountsOf(a, 1), await accountsOf(a, 2, 'payees')]
  await payers('ann').ask.pay(payees('bob'), 7) // bob needs two nodes
  await cluster.close('a')
  const again = await cluster.start('a')
  await cluster.start('b')
  const later = await accountsOf(again, 2, 'payees')
  await expect.poll(() => deposits, SLOW).toContain('bob got 7')
  expect(await later('bob').ask.balance()).toBe(7)
})

test('two of three nodes create a key, also after their restart, and the third gets its replica', async () => {
  const cluster = new Cluster()
  const a = await cluster.start('a')
  for (const name of ['b', 'c']) await cluster.start(name)
  await cluster.close('c')
  expect(await (await accountsOf(a, 3))('ann').ask.add(1)).toBe(1)
  await cluster.close('b', 'a')
  await cluster.start('a')
  const b = await cluster.start('b')
  const at = await accountsOf(b, 3)
  expect(await at('bob').ask.add(2)).toBe(2)
  cluster.ran.clear()
  const c = await cluster.start('c')
  const onThird = new Set<string>()
  c.on('groupChanged', ({ group }) => onThird.add(group))
  await expect.poll(() => onThird.has('accounts/ann'), SLOW).toBe(true) // without a call
  const voting = async (key: string): Promise<number> =>
    (await replicas(at(key)).inspect()).replicas.filter(({ member, voters }) => voters.includes(member)).length
  await expect.poll(() => Promise.all(['ann', 'bob'].map(voting)), SLOW).toEqual([3, 3])
  await cluster.close('a')
  expect([await at('ann').ask.add(1), await at('bob').ask.add(1)]).toEqual([2, 3])
})

test('a key whose only replica may be on a node that is down is not created again', async () => {
  const cluster = new Cluster()
  await (await accountsOf(await cluster.start('b'), 1))('ann').ask.add(5)
  await (await accountsOf(await cluster.start('a'), 1))('bob').ask.add(1)
  await cluster.close('b', 'a')
  const at = await accountsOf(await cluster.start('a'), 1)
  await expect(at('ann').ask.balance()).rejects.toThrow(/its data may be on nodes that are not up \(b\)/)
  await cluster.start('b')
  expect(await at('ann').ask.balance()).toBe(5)
})

test('after a restore a group hears the tells of one that was saved at an earlier moment', async () => {
  const cluster = new Cluster()
  const open = async () => {
    const system = await cluster.start('a')
    const spawn = (name: string) => system.spawn(replicated(account, { name, replicas: 1 }))
    return { system, payer: await spawn('1 payer'), payee: await spawn('2 payee') }
  }
  const before = await open()
  const to = join(cluster.folder, 'backup')
  let isSaved = false
  const saved = backup(before.system, to).then(() => (isSaved = true))
  while (!isSaved) await Promise.all(Array.from({ length: 20 }, () => before.payer.ask.pay(before.payee, 0)))
  await saved
  await cluster.close('a')
  cluster.restore('a', to)
  const { payer, payee } = await open()
  await payer.ask.pay(payee, 1)
  await expect.poll(() => payee.ask.balance(), { timeout: 10_000 }).toBe(1)
})

test('a backup has each key, whether it sleeps, wakes or runs meanwhile', async () => {
  const cluster = new Cluster()
  const kind = sharded(replicated(account, { replicas: 1 }), { name: 'accounts', shards: 2, idle: 100 })
  const system = await cluster.start('a')
  const before = await system.spawn(kind)
  const supervisor = { name: 'warden(replica(account))' } as typeof account
  for (const key of ['sleeps', 'wakes']) {
    await before.at(key).ask.add(1)
    await expect.poll(() => system.lookup(supervisor, `accounts/${key}`), SLOW).toBeUndefined()
  }
  await before.at('runs').ask.add(1)
  const to = join(cluster.folder, 'backup')
  await Promise.all([backup(system, to), before.at('wakes').ask.balance()])
  await cluster.close('a')
  cluster.restore('a', to)
  const after = await (await cluster.start('a')).spawn(kind)
  for (const key of ['sleeps', 'wakes', 'runs']) expect(await after.at(key).ask.add(1)).toBe(2)
})

test('a backup has the stores of all nodes, wakes no key, and names what it lacks', async () => {
  const cluster = new Cluster()
  const open = async (): Promise<System> => {
    const a = await cluster.start('a')
    await cluster.start('b')
    return a
  }
  const first = await open()
  await (await accountsOf(first, 2))('ann').ask.add(3)
  await (await first.spawn(available(views, { name: 'closed' }))).ask.add(4)
  await expect.poll(async () => (await replicas((await accountsOf(first, 2))('ann')).inspect()).replicas.length).toBe(2)
  await cluster.close('b', 'a')
  cluster.ran.clear()
  const second = await open()
  await (await second.spawn(available(views, { name: 'open' }))).ask.add(5)
  mkdirSync(join(cluster.folder, 'b', 'uploads'))
  writeFileSync(join(cluster.folder, 'b', 'uploads', 'cat.png'), '')
  const to = join(cluster.folder, 'backup')
  const { groups, stores, omitted } = await backup(second, to)
  expect(groups).toEqual(['accounts/ann'])
  expect([...cluster.ran]).toEqual([])
  expect(stores).toEqual(expect.arrayContaining(['a/available/closed', 'a/available/open']))
  expect(omitted).toEqual([{ path: 'b/uploads', why: 'this is not a store of Troupe' }])
  expect(cluster.logged.join()).toContain('lacks the files of b/uploads')
  await cluster.close('b', 'a')

  for (const name of ['a', 'b']) cluster.restore(name, to)
  const third = await open()
  expect(await (await accountsOf(third, 2))('ann').ask.balance()).toBe(3)
  for (const [name, count] of Object.entries({ closed: 4, open: 5 }))
    expect(await (await third.spawn(available(views, { name }))).ask.add(0)).toBe(count)
})
