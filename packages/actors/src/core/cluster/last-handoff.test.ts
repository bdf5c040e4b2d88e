import { expect, test } from 'vitest'
import { type RejoinedNode, runLastHandoffs, type LastHandoff } from './last-handoff.ts'

test('the program hears of its end in time, also while this node still tries to join; it leaves all the same', async () => {
  const [time, joined] = [Promise.withResolvers<void>(), Promise.withResolvers<RejoinedNode>()]
  const act: LastHandoff = async again => void (await again())
  const core = { lastHandoffs: new Map([['copies', act]]), sleep: () => time.promise, emit() {} }
  const told = runLastHandoffs(core as never, () => joined.promise)
  time.resolve()
  await told
  let left = 0
  joined.resolve({ system: {} as never, leave: async () => left++ })
  await expect.poll(() => left).toBe(1)
})

test('a handoff that fails or takes too long is logged, and one that succeeds is not', async () => {
  const lastHandoffs = new Map<string, LastHandoff>([
    ['done', async () => {}],
    ['refused', async again => void (await again())],
    ['slow', () => new Promise(() => {})],
  ])
  const logged: string[] = []
  const emit = (_: string, { actor, text }: { actor: string; text: string }): number =>
    logged.push(`${actor}: ${text.split(': ').at(-1)}`)
  const core = { lastHandoffs, sleep: () => new Promise(done => setImmediate(done)), emit }
  await runLastHandoffs(core as never, () => Promise.reject(new Error('no other node is known')))
  expect(logged).toEqual(['refused: no other node is known', 'slow: it took over 10000 ms'])
})
