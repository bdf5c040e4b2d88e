// A backup under load: the restored groups fit together, and one bad group costs the others nothing.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { behavior, createSystem, type Ref, type System } from '@troupe/actors'
import { backup, replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'

type Payee = Ref<{ credit(amount: number): void }>
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 1_000, paid: 0, hook: undefined as unknown, isPaying: true }),
  handlers: {
    pay(ctx, to: Payee): void {
      if (!ctx.state.isPaying) return
      ctx.state.balance--
      ctx.state.paid++
      to.tell.credit(1)
    },
    credit: (ctx, amount: number) => void (ctx.state.balance += amount),
    order: (ctx, to: Payee) => void ctx.every(3, 'pay', to),
    rest: ctx => void (ctx.state.isPaying = false),
    hook: (ctx, url: string) => void (ctx.state.hook = new URL(url)),
    get: ({ state: { balance, paid, hook } }) => ({ balance, paid, hook: (hook as URL | undefined)?.href }),
  },
  options: { get: { readonly: true } },
})
const PATIENT = { timeout: 20_000 }

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-backup-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}
async function start(folder: string, dataDir: string): Promise<System> {
  const node = { name: 'a', cluster: basename(folder), within: 60_000 }
  const system = await createSystem({ threads: 0, askDeadline: 30_000, dataDir: join(folder, dataDir), node })
  return system.on('log', () => {})
}
function open(system: System, names: readonly string[]): Promise<Ref<typeof account>[]> {
  return Promise.all(names.map(name => system.spawn(replicated(account, { name, replicas: 1 }))))
}
async function expectTotal(accounts: readonly Ref<typeof account>[]): Promise<void> {
  await Promise.all(accounts.map(one => one.ask.rest()))
  const total = async (): Promise<number> =>
    (await Promise.all(accounts.map(one => one.ask.get()))).reduce((sum, { balance }) => sum + balance, 0)
  await expect.poll(total, PATIENT).toBe(accounts.length * 1_000)
}

test('a restore neither loses nor repeats tells that were sent during the backup', { timeout: 60_000 }, async () => {
  const [folder, names] = [newFolder(), ['ann', 'bob', 'cid', 'dan']]
  // all pay the one that is saved first, or the one that is saved last
  for (const payee of [0, 3]) {
    {
      await using system = await start(folder, `live ${payee}`)
      const accounts = await open(system, names)
      for (const one of accounts) await one.ask.order(accounts[payee]!)
      await expect.poll(async () => (await accounts[1]!.ask.get()).paid, PATIENT).toBeGreaterThan(5)
      expect(await backup(system, join(folder, `copy ${payee}`))).toEqual({ groups: names, nodes: ['a'] })
      await expectTotal(accounts)
    }
    await using system = await start(folder, `copy ${payee}/a`)
    await expectTotal(await open(system, names))
  }
})

test('a group whose state cannot be stored is saved as its log', async () => {
  const [folder, names] = [newFolder(), ['ann', 'bob']]
  {
    await using system = await start(folder, 'live')
    const [ann, bob] = await open(system, names)
    await ann!.ask.credit(1)
    await bob!.ask.hook('shop:bob')
    await bob!.ask.credit(2)
    expect(await backup(system, join(folder, 'copy'))).toEqual({ groups: names, nodes: ['a'] })
  }
  await using system = await start(folder, 'copy/a')
  const restored = await Promise.all((await open(system, names)).map(one => one.ask.get()))
  expect(restored).toMatchObject([{ balance: 1_001 }, { balance: 1_002, hook: 'shop:bob' }])
})
