// Threads of two nodes that speak by connections of their own, and are lost and replaced meanwhile. However that goes,
// nothing is handled twice, and what an asker is told of its ask is true: one that did not run, by what it says, never
// did. While no thread is lost each sender is heard in order and without a gap.
//
// SEEDS and SEED in the environment run more, or others.
import { expect, test } from 'vitest'
import { behavior, node, type Ref } from '../../src/index.ts'
import type { TroupeError } from '../../src/core/errors.ts'
import { runCluster } from '../../src/testing/simulation/cluster.ts'
import { LastSequenceNumbers } from '../../src/runtime/paths/numbers.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { breaks } from '../fixtures/breaking.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 100)
const FIRST = Number(process.env['SEED'] ?? 0)
const LIMITS = {
  askDeadline: 300,
  turnLimit: 2_000,
  capacity: 10_000,
  bytes: 2 ** 20,
  paced: { capacity: 10_000, bytes: 2 ** 20 },
  messageMemory: Infinity,
  snapshot: 2 ** 20,
  vault: 2 ** 16,
}
const RULES = { replaceThreads: true, blockedAfter: Infinity, endBlockedAfter: Infinity }
/** ms in which all has come to an end. */
const REST = 3_000

/** What has happened in a run, beside the actors: these may be lost, and begin again. */
let sent = new Map<string, number>()
let heard = new Map<string, number[]>()
let ran = new Map<string, number>()
let ended = new Map<string, string>()

interface Hears {
  note(from: string, number: number): void
  run(what: string): void
}
const hearer = behavior(import.meta, {
  name: 'hearer',
  state: () => ({}),
  handlers: {
    note({ self }, from: string, number: number) {
      const way = `${from} to ${self.id}`
      heard.set(way, [...(heard.get(way) ?? []), number])
    },
    run(_ctx, what: string) {
      ran.set(what, (ran.get(what) ?? 0) + 1)
    },
  },
})
const talker = behavior(import.meta, {
  name: 'talker',
  state: () => ({}),
  handlers: {
    async talk({ self }, to: Ref<Hears>, times: number) {
      const way = `${self.id} to ${to.id}`
      for (let left = times; left > 0; left--) {
        sent.set(way, (sent.get(way) ?? 0) + 1)
        to.tell.note(self.id, sent.get(way)!)
      }
      const what = `ask ${sent.get(way)} of ${way}`
      try {
        await to.ask.run(what)
        ended.set(what, 'yes')
      } catch (error) {
        ended.set(what, (error as TroupeError & { ran?: string }).ran ?? String(error))
      }
    },
  },
})

/** Gives what was wrong. */
async function run(seed: number): Promise<string[]> {
  const random = new Random(seed)
  ;[sent, heard, ran, ended] = [new Map(), new Map(), new Map(), new Map()]
  let losses = 0
  const parts = {
    seed,
    counts: [3, 3],
    limits: LIMITS,
    latency: 6,
    steps: 400_000,
    room: 2 ** 20,
    rules: RULES,
    paths: seed % 4 !== 0,
  }
  await runCluster(parts, async cluster => {
    const [a, b] = cluster.nodes as [(typeof cluster.nodes)[0], (typeof cluster.nodes)[0]]
    const on = [1, 2, 1, 2]
    const hearers = await Promise.all(on.map(at => a.system.spawn(hearer, undefined, { on: node('b', at) })))
    const talkers = await Promise.all(on.map(at => a.system.spawn(talker, undefined, { on: node('a', at) })))
    for (let deeds = 60; deeds > 0; deeds--) {
      talkers[random.below(on.length)]!.tell.talk(hearers[random.below(on.length)]!, 1 + random.below(6))
      if (random.below(20) === 0) {
        losses++
        const { system } = random.below(2) === 0 ? a : b
        system.loseThread(1 + random.below(2))
      }
      await cluster.scheduler.sleep(random.below(3) === 0 ? 0 : random.unit() * 8)
    }
    await cluster.scheduler.sleep(REST)
  })
  const wrong: string[] = []
  for (const [way, numbers] of heard) {
    const isTwice = new Set(numbers).size < numbers.length
    if (isTwice || (losses === 0 && numbers.some((number, at) => number !== at + 1)))
      wrong.push(`${way}: ${numbers.join()}`)
  }
  for (const [what, times] of ran) if (times > 1) wrong.push(`${what} ran ${times} times`)
  for (const [what, how] of ended) {
    if (how === 'no' ? ran.has(what) : how !== 'unknown' && !ran.has(what)) wrong.push(`${what}: ran is ${how}`)
  }
  return wrong
}

test('whatever is lost, nothing is handled twice, and askers are told the truth', { timeout: 600_000 }, async () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) expect(await run(seed), `seed ${seed}`).toEqual([])
})
/** What had come for a lost thread before its hub noticed that was handled once more. */
test('found once: seed 1011', async () => {
  expect(await run(1_011)).toEqual([])
})
test('where nobody knows what a lost thread had taken in, it is found out', { timeout: 300_000 }, async () => {
  breaks(LastSequenceNumbers.prototype, 'has', () => () => false)
  const found: string[] = []
  for (let seed = 1_000; found.length === 0 && seed < 2_000; seed++) found.push(...(await run(seed)))
  expect(found.join()).toMatch(/ran 2 times|to hearer/)
})
