// A replicated sender resends its unconfirmed tells after a failover. A state that outlives its thread must know them.
import { behavior, thread } from '@troupe/actors'
import { environmentOf, tellOnce } from '@troupe/actors/hosting'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  checkpoint: 'turn',
  handlers: {
    deposit: (ctx, amount: number) => void (ctx.state.balance += amount),
    balance: ctx => ctx.state.balance,
    thread: ctx => environmentOf(ctx).thread,
  },
})
const IDLE_MS = 1_000
const KEYS = Array.from({ length: 20 }, (_, at) => `user-${at}`)

test.for(['a plain actor', 'an awake key', 'a sleeping key', 'a key that has woken again'])(
  '%s with a checkpoint drops a resent tell after the loss of its thread',
  receiver =>
    simulate(1, async system => {
      system.on('threadLost', () => {})
      const accounts = await system.spawn(sharded(account, { idle: IDLE_MS }))
      const threads = await Promise.all(KEYS.map(key => accounts.at(key).ask.thread()))
      const to =
        receiver === 'a plain actor'
          ? await system.spawn(account, undefined, { on: thread(1) })
          : accounts.at(KEYS[threads.indexOf(1)]!)
      await tellOnce(to, 'bank', 1, 'deposit', [100])
      expect(await to.ask.balance()).toBe(100)
      if (receiver === 'a sleeping key' || receiver === 'a key that has woken again') await system.sleep(3 * IDLE_MS)
      if (receiver === 'a key that has woken again') await to.ask.balance()

      system.loseThread(1)
      await system.sleep(IDLE_MS / 4)
      await tellOnce(to, 'bank', 1, 'deposit', [100])
      await tellOnce(to, 'bank', 2, 'deposit', [5])
      expect(await to.ask.balance()).toBe(105)
    }),
)
