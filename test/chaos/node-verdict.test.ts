// The verdict of `pnpm chaos nodes` accepts load shedding, and no other cause of MailboxFull.
import { behavior } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { add } from './chance.ts'
import { ASK_WITHIN, failureOf } from './node-actors.ts'
import { judge } from './node-verdict.ts'

let pause: () => Promise<void>
const slow = { state: () => undefined, handlers: { work: () => pause() } }
const roomy = behavior(import.meta, { name: 'roomy', ...slow })
const narrow = behavior(import.meta, { name: 'narrow', ...slow, mailbox: { capacity: 2 } })

/** Asks an actor twice as fast as it answers, and counts the failures as a talker does. */
const flood = (kind: typeof roomy): Promise<Record<string, number>> =>
  simulate(
    1,
    async sim => {
      pause = () => sim.sleep(20)
      const ref = (await sim.on('deadLetter', () => {}).spawn(kind)).with({ deadline: ASK_WITHIN })
      const failed = {}
      const ask = (): Promise<void> => ref.ask.work().catch((error: unknown) => add(failed, failureOf(error)))
      await Promise.all(Array.from({ length: 200 }, (_, n) => sim.sleep(10 * n).then(ask)))
      return failed
    },
    { threads: 0 },
  )

function violationsOf(failed: Record<string, number>, answered = 9_000): string[] {
  const asked = Object.values(failed).reduce((sum, n) => sum + n, answered)
  const talkers = [{ id: 'talker', safe: true, told: {}, asked, answered, failed, wrong: 0, slowest: 0 }]
  return judge({ talkers, listeners: [], census: { last: {}, wrong: [] }, guards: [], living: [], lost: [] }).violations
}

test('accepts asks that were shed while others expired', async () => {
  const failed = await flood(roomy)
  expect(Object.keys(failed)).toEqual(['expired', 'shed'])
  expect(violationsOf(failed)).toEqual([])
})

test('reports a full mailbox with its message', async () => {
  expect(violationsOf(await flood(narrow))).toEqual([expect.stringContaining('mailbox-full (narrow')])
})

test('reports shedding without an expiry, or of more than a tenth', () => {
  expect(violationsOf({ shed: 1 })).toHaveLength(1)
  expect(violationsOf({ shed: 1_001, expired: 5 })).toHaveLength(1)
})
