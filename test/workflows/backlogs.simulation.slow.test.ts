// A long queue with priorities and cancelled jobs, in a cluster whose nodes leave and are killed, and whose store fails.
//
// SEEDS=240 searches for longer.
import { keysOf, queueOf, workflow } from '@troupe/actors/persistent'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { logsOf } from './scripted.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 24) / 24)
const JOBS = 700
const LIMIT = { concurrency: 5, rate: { count: 20, per: 1_000 } }

let work: (key: string) => Promise<void>
const mail = workflow(import.meta, {
  name: 'mail',
  run: (ctx, _priority: number) => ctx.step('send', () => work(ctx.key)),
  limit: priority => ({ ...LIMIT, priority }),
})

test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))(
  'a long queue keeps its count of jobs and its limit: seed %i',
  seed =>
    simulateNodes(seed, async cluster => {
      const home = cluster.system('a')
      const open = (name: string) => (
        logsOf(cluster.system(name)),
        cluster.system(name).spawn(sharded(mail, { shards: 6 }))
      )
      const mails = (await Promise.all(cluster.names.map(open)))[0]!
      await home.sleep(20_000)
      const [working, started] = [new Set<string>(), new Map<string, number>()]
      let peak = 0
      work = async key => {
        if (!started.has(key)) started.set(key, home.now())
        peak = Math.max(peak, working.add(key).size)
        await home.sleep(home.random() * 300)
        working.delete(key)
      }
      const keys = Array.from({ length: JOBS }, (_, n) => `k${n}`)
      const run = (key: string) => mails.at(key).with({ deadline: 600_000 })
      const queue = queueOf(mails)
      await queue.pause()
      await Promise.all(keys.map(key => run(key).ask.start(Math.floor(home.random() * 1.3) * (seed % 3))))
      const cancelled = keys.filter(() => home.random() < 0.5)
      await Promise.all([cluster.leave('b'), ...cancelled.map(key => run(key).ask.cancel())])
      expect(await queue.resume()).toSatisfy(({ active, waiting }) => active + waiting === JOBS - cancelled.length)

      await cluster.join('d').then(() => open('d'))
      await home.sleep(home.random() * 3_000)
      cluster.store.isDown = true
      await home.sleep(2_000)
      cluster.store.isDown = false
      await home.sleep(home.random() * 3_000)
      cluster.kill('c')
      await home.sleep(60_000)
      const times = [...started.values()]
      expect([...started.keys()].toSorted()).toEqual(keys.filter(key => !cancelled.includes(key)).toSorted())
      expect([peak, times.filter((at, n) => at - (times[n - LIMIT.rate.count] ?? -Infinity) < 999)]).toEqual([5, []])
      expect(await queue.status()).toMatchObject({ active: 0, waiting: 0 })
      expect(await Array.fromAsync(keysOf(mails, { status: 'done' }))).toHaveLength(started.size)
    }),
)
