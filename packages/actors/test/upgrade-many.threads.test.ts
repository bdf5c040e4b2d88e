// New code for many actors at once, while others call them. COUNTERS in the environment says for how many.
import { type AnyRef, type Ref, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { stage } from './fixtures/stage.ts'
import { counter } from './fixtures/upgrade/counter-1.ts'
import type { counter as counter2 } from './fixtures/upgrade/counter-2.ts'

const COUNTERS = Number(process.env['COUNTERS'] ?? 10_000)

test('many counters are upgraded under load: no message is lost, and no ask fails', async () => {
  const { system, events } = await stage({ threads: 2 })
  const refs = await Promise.all(
    Array.from({ length: COUNTERS }, (_, i) => system.spawn(counter, 0, i % 100 === 0 ? { on: thread(0) } : {})),
  )
  const sent = new Array<number>(COUNTERS).fill(0)
  let going = true
  const sender = async (from: number): Promise<void> => {
    for (let i = from; going; i = (i + 7) % COUNTERS) {
      refs[i]!.tell.add(1)
      await refs[i]!.ask.add(1)
      sent[i]! += 2
    }
  }
  const senders = Array.from({ length: 32 }, (_, i) => sender((i * 311) % COUNTERS))
  const upgraded = await system.upgrade(new URL('./fixtures/upgrade/counter-2.ts', import.meta.url))
  expect(upgraded).toEqual({
    behaviors: [
      { name: 'counter', from: 1, to: 2 },
      { name: 'ledger', from: undefined, to: 2 },
    ],
    actors: COUNTERS,
  })
  going = false
  await Promise.all(senders)
  expect(await Promise.all(refs.map(ref => ref.ask.get()))).toEqual(sent)
  await Promise.all(refs.map(ref => (ref as AnyRef as Ref<typeof counter2>).ask.adds()))
  expect([events.deadLetter, events.fault, events.threadLost]).toEqual([[], [], []])
})
