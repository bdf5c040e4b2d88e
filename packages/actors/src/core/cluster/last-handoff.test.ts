import { expect, test } from 'vitest'
import { type RejoinedNode, runLastHandoffs, type LastHandoff } from './last-handoff.ts'

test('the program hears of its end in time, also while this node still tries to join; it leaves all the same', async () => {
  const [time, joined] = [Promise.withResolvers<void>(), Promise.withResolvers<RejoinedNode>()]
  const act: LastHandoff = async again => void (await again())
  const core = { lastHandoffs: new Map([['copies', act]]), sleep: () => time.promise }
  const told = runLastHandoffs(core as never, () => joined.promise)
  time.resolve()
  await told
  let left = 0
  joined.resolve({ system: {} as never, leave: async () => left++ })
  await expect.poll(() => left).toBe(1)
})
