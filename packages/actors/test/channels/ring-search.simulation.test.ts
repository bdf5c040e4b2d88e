// Senders and receivers on three threads mix sends, tries and selects, while large values seal the ring, the home moves,
// and threads are blocked. SEEDS sets the number of runs.
import { after, type Channel, type Received, select } from '@troupe/actors'
import { expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { chanOf } from './cores.ts'
import { block, everywhere, LARGE, onRings, upTo } from './ring-cores.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 50)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)

type Value = { readonly from: number; readonly n: number; readonly pad?: string }

test.each(upTo(SEEDS).map(n => FIRST_SEED + n))(
  'each value on a ring arrives once and in order, within the capacity: seed %i',
  seed =>
    onRings(
      async cores => {
        const random = new Random(seed)
        const capacity = [1, 2, 5, 16, 40][random.below(5)]!
        const ends = everywhere<Value>(cores, capacity)
        const quits = everywhere<never>(cores, random.below(2))
        const COUNT = 60
        const pause = (): Promise<void> | undefined =>
          random.below(6) === 0 ? cores.sim.sleep(random.below(4)) : undefined
        /** The values that have been sent, less the receives that have succeeded or are under way. */
        let unclaimed = 0
        /** The large values that are in the channel, or on their way to it. Only these may make a try throw. */
        let large = 0
        const tryReceive = (end: Channel<Value>): Received<Value> | undefined => {
          try {
            return end.tryReceive()
          } catch (error) {
            if (large > 0 && String(error).includes('cannot reach the next value')) return undefined
            throw error
          }
        }
        const send = async (from: number): Promise<void> => {
          const thread = random.below(3)
          const [end, quit] = [ends[thread]!, quits[thread]!]
          for (const n of upTo(COUNT)) {
            const value = random.below(50) === 0 ? { from, n, pad: LARGE } : { from, n }
            if ('pad' in value) large++
            const way = random.below(5)
            if (way === 0) await cores.until(() => end.trySend(value))
            else if (way > 1) await end.send(value)
            else
              while ((await select({ it: end.sending(value), quit: quit.receiving(), late: after(2) })).case !== 'it');
            expect(++unclaimed).toBeLessThanOrEqual(capacity)
            await pause()
          }
        }
        const receive = async (): Promise<Value[]> => {
          const thread = random.below(3)
          const [end, quit] = [ends[thread]!, quits[thread]!]
          for (const values: Value[] = []; ; await pause()) {
            const way = random.below(6)
            unclaimed--
            const got: { value?: Value | undefined; done?: boolean | undefined; case?: string } | undefined =
              await (way === 0
                ? tryReceive(end)
                : way === 1
                  ? select({ it: end.receiving(), quit: quit.receiving(), late: after(2) })
                  : end.receive())
            if (got?.done === true) return values
            if (got?.value?.pad !== undefined) large--
            if (got?.value === undefined) unclaimed++
            else values.push(got.value)
          }
        }
        const senders = 1 + random.below(4)
        const lists = Promise.all(upTo(1 + random.below(4)).map(receive))
        let isSent = false
        const sent = Promise.all(upTo(senders).map(send)).finally(() => (isSent = true))
        while (!isSent) {
          const thread = random.below(3)
          const release = random.below(4) === 0 ? block(cores, thread) : undefined
          if (release === undefined) chanOf(ends[thread]!).proxy?.requestHome()
          await cores.sim.sleep(random.below(release === undefined ? 30 : 80))
          release?.()
        }
        await sent
        await cores.sim.sleep(50)
        ends[random.below(3)]!.close()
        const all = await lists
        const sorted = (values: Value[]): Value[] => values.toSorted((a, b) => a.n - b.n)
        for (const from of upTo(senders)) {
          const shares = all.map(values => values.filter(value => value.from === from))
          expect(sorted(shares.flat()).map(({ n }) => n)).toEqual(upTo(COUNT))
          for (const share of shares) expect(share).toEqual(sorted(share))
        }
      },
      { seed, latency: 1 + (seed % 3) },
    ),
)
