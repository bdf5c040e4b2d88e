// A group that is on some disk is not founded again; and where there are two of one name all the same, neither is ended.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { type Context, createSystem, type System } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { replicated } from '@troupe/paxos'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeReplicas, type RunningReplica } from '../src/hosting/node-replicas.ts'
import { account } from './fixtures/replicated-actors.ts'

const { handlers } = nodeReplicas as unknown as {
  handlers: { seats(ctx: Context, group?: string): unknown; begins(ctx: Context, one: RunningReplica): unknown }
}
const on = (node: string) => replicated(account, { replicas: 1, nodes: [node] })

/** Starts nodes in this process, each with the folder that it had before. */
function cluster(): (name: string, ...seeds: string[]) => Promise<System> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-founded-'))
  const all: System[] = []
  onTestFinished(async () => {
    for (const system of all) await system.close()
    rmSync(folder, { recursive: true, force: true })
  })
  return async (name, ...seeds) => {
    const node = { name, cluster: basename(folder), join: seeds }
    all.push(await createSystem({ threads: 0, dataDir: join(folder, name), node }))
    return all.at(-1)!.on('nodeChanged', () => {})
  }
}
async function leaveWith(system: System, node: string, balance: number): Promise<void> {
  await system.spawn(on(node), balance)
  await system.close()
}

// After a power cut of all its nodes, a client founded it anew on them: what that group acknowledged was lost
test('a node that comes up while the others are asked is asked, too', async () => {
  const start = cluster()
  await leaveWith(await start('b'), 'b', 9)
  const a = await start('a')
  const begins = vi.spyOn(handlers, 'begins')
  const { promise: asked, resolve } = Promise.withResolvers<void>()
  const b = asked.then(() => start('b', 'a'))
  const seats = handlers.seats.bind(handlers)
  // the first node answers when the second one is there; on a busy machine it is asked several times until then
  vi.spyOn(handlers, 'seats').mockImplementation(async (ctx, group) => {
    if (environmentOf(ctx).node !== 'a') return seats(ctx, group)
    resolve()
    await b
    await vi.waitUntil(() => environmentOf(ctx).others.includes('b'), 30_000)
    return []
  })
  onTestFinished(() => void vi.restoreAllMocks())
  const ref = await a.spawn(on('b'), 0)
  expect(begins.mock.calls.map(([, { seat }]) => seat.isNew)).toEqual([false])
  expect(await ref.ask.balance()).toBe(9)
})

// The replicas of one were taken for left over by the other, and their data deleted
test('of two groups that were founded apart both keep their data, and the log says so', async () => {
  const start = cluster()
  await leaveWith(await start('a'), 'a', 1)
  await leaveWith(await start('b'), 'b', 2)
  const logged: string[] = []
  const a = (await start('a')).on('log', ({ text }) => logged.push(text))
  const b = (await start('b', 'a')).on('log', ({ text }) => logged.push(text))
  await expect
    .poll(() => logged.join())
    .toMatch(/account: there are two groups of this name, on (a and on b|b and on a)/)
  for (const [name, system] of Object.entries({ a, b })) {
    const onNode = await system.lookup(nodeReplicas, `keeper of ${name}`)
    expect(await onNode!.ask.seats(account.name)).toHaveLength(1)
  }
})
