// `troupe waits` lists a wait with the turn that has begun it, or says that this is not known.
import { behavior, createSystem } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { expect, test } from 'vitest'

const gate = Promise.withResolvers<void>()
const shop = behavior(import.meta, {
  name: 'shop',
  state: () => ({}),
  handlers: {
    fetches: () => gate.promise,
    receives: ctx => Promise.race([gate.promise, ctx.channel().receive()]),
    async sendsLater(ctx) {
      await Promise.resolve()
      await Promise.race([gate.promise, ctx.channel<number>().send(1)])
    },
  },
  options: { fetches: { readonly: true }, receives: { readonly: true }, sendsLater: { readonly: true } },
})

test('a turn is not listed with the wait of a concurrent turn', async () => {
  await using system = await createSystem({ threads: 0 })
  system.on('deadLetter', () => {})
  const [ref, inspector] = [await system.spawn(shop), await inspect(system)]
  const rows = async () =>
    Object.fromEntries(
      (await inspector.view('waits', { search: 'shop' })).waits.map(row => [row.handler, row.waitsFor]),
    )
  ref.tell.receives()
  ref.tell.fetches()
  await expect.poll(rows).toEqual({ fetches: 'a promise of its own', receives: 'a value from a channel' })
  ref.tell.sendsLater()
  await expect
    .poll(rows)
    .toMatchObject({ '*': 'room in a channel', sendsLater: 'a promise of its own, or a wait of *' })
  gate.resolve()
})
