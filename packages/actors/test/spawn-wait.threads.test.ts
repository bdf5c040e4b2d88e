// `system.spawn` with `wait: false`, and the advice that a loop of tells gets when it overflows a mailbox.
import { ActorStopped, InvalidCall, MailboxFull, SpawnFailed } from '@troupe/actors'
import { expect, test } from 'vitest'
import { gated, tally, unstartable } from './fixtures/starts.ts'
import { onBoth, stage, thrown } from './fixtures/stage.ts'

/** As the comment of the spawn option `wait` says. */
const MAX_PENDING_STARTS = 1024

onBoth((the, threads) => {
  test('the spawn resolves before the start, and messages wait in order', async () => {
    const { system } = the()
    const gate = system.channel<null>()
    const ref = await system.spawn(gated, gate.receiver, { wait: false })
    ref.tell.note(1)
    const notes = ref.ask.note(2)
    gate.close()
    expect(await notes).toEqual([1, 2])
  })

  test('a start that fails is a fault, and fails the asks that wait; by default it rejects', async () => {
    const { system } = the()
    const ref = await system.spawn(unstartable, undefined, { wait: false })
    expect(await thrown(ref.ask.get())).toBeInstanceOf(ActorStopped)
    const fault = await the().until('fault', ({ actor }) => actor === ref.id)
    expect(fault).toMatchObject({ method: 'spawn', decision: 'stop', error: expect.any(SpawnFailed) })
    expect(await thrown(system.spawn(unstartable))).toBeInstanceOf(SpawnFailed)
  })

  test('a stop before the start is no fault', async () => {
    const { system } = the()
    const ref = await system.spawn(tally, undefined, { wait: false })
    await ref.stop()
    await (await system.spawn(tally)).stop()
    expect(the().of('fault', ref)).toEqual([])
  })

  test('wait must be true or false', async () => {
    expect(await thrown(the().system.spawn(tally, undefined, { wait: 0 as never }))).toBeInstanceOf(InvalidCall)
  })

  test('a loop of tells that overflows is told what to write, and that works', async () => {
    const { system } = await stage({ threads, mailbox: { capacity: 10_000 } })
    const gate = system.channel<null>()
    const held = await system.spawn(gated, gate.receiver, { wait: false })
    for (let i = 0; i < 70_000; i++) held.tell.ignore()
    const error = await thrown(held.ask.ignore())
    gate.close()
    expect(error).toBeInstanceOf(MailboxFull)
    expect(error.message).toContain('if (i % 1000 === 0) await ref.ready()')

    const ref = await system.spawn(tally)
    for (let i = 0; i < 70_000; i++) {
      ref.tell.add()
      if (i % 1000 === 0) await ref.ready()
    }
    expect(await ref.ask.get()).toBe(70_000)
  })

  test('a loop of spawns waits while too many starts are open', async () => {
    const { system } = the()
    const gate = system.channel<null>()
    for (let n = 1; n < MAX_PENDING_STARTS; n++) await system.spawn(gated, gate.receiver, { wait: false })
    const last = system.spawn(gated, gate.receiver, { wait: false })
    const other = system.spawn(tally).then(() => 'other')
    expect(await Promise.race([last, other])).toBe('other')
    gate.close()
    expect(await (await last).ask.note(1)).toEqual([1])
  })
})
