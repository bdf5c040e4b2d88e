// What a group tells another one, which has it only when a majority of its replicas does.
import { createSystem } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'
import type { Command } from '../src/hosting/machine/command.ts'
import { groupProxy } from '../src/hosting/replica-client.ts'
import type { GroupMachine, Outgoing } from '../src/hosting/machine/machine.ts'
import { SideEffects } from '../src/hosting/effects/side-effects.ts'
import { account } from './fixtures/replicated-actors.ts'

test('what it has told is kept until the other group has decided it', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(replicated(account, { durable: false }), 5)
  const outgoing: Outgoing[] = []
  const machine = { logged: [], outgoing, deferredReplies: new Map(), watched: [], watchVersion: 0, due: Infinity }
  const said: Command[] = []
  const ctx = Object.assign(system, { pipe: (work: Promise<number>) => void work.then(upTo => effects.arrived(upTo)) })
  const effects = new SideEffects(
    'g',
    undefined as never,
    ctx as never,
    machine as unknown as GroupMachine,
    Date.now,
    one => said.push(one),
  )
  const tell = (number: number): void => {
    outgoing.push({ number, wanted: { do: 'tell', to: ref, method: 'deposit', args: [1] } })
    effects.carryOut()
  }
  effects.leads(true)
  tell(1)
  await expect.poll(() => said).toEqual([['arrived', 1]])
  const { leader, replicas: all } = await replicas(ref).inspect()
  await Promise.all(all.filter(({ member }) => member !== leader).map(one => one.ref.stop()))
  tell(2)
  await new Promise(done => setTimeout(done, 100))
  expect(said).toHaveLength(1)
})

test('nobody goes on asking for a late reply that whoever wanted it has given up', async () => {
  const { handlers } = groupProxy as unknown as { handlers: { look: () => void } }
  const looks = vi.spyOn(handlers, 'look')
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(replicated(account, { durable: false }), 5)
    await expect(ref.with({ deadline: 500 }).ask.next()).rejects.toThrow(expect.anything())
    await a.sleep(2_000)
    looks.mockClear()
    await a.sleep(2_000)
    expect(looks).not.toHaveBeenCalled()
    expect(await ref.ask.deposit(1)).toBe(6)
  })
})
