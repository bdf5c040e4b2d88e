import { runWorkload } from './workload-queues.ts'
import { workloadOf } from './workloads.ts'
const [qs, range, all] = process.argv.slice(2)
const seeds = range!.split(',').flatMap(r => {
  const [a, b = a] = r.split('-').map(Number)
  return Array.from({ length: b! - a! + 1 }, (_, n) => a! + n)
})
for (const q of qs!.split(',')) {
  const at = Date.now()
  let fits = 0,
    worst = 9,
    son = 0,
    soff = 0
  for (const seed of seeds) {
    const w = workloadOf(seed)
    try {
      const off = await runWorkload(q as never, w, process.env.OLD ? {} : { shedding: false })
      if (!off.expired) fits++
      const on = await runWorkload(q as never, w)
      worst = Math.min(worst, on.answered / off.answered)
      son += on.answered
      soff += off.answered
      const bad =
        off.refused || on.answered < (off.expired ? 0.9 : 1) * off.answered || on.faults.length || off.faults.length
      const s = (t: any) => `${t.answered}/${t.refused}/${t.expired} ${[...new Set(t.faults)]}`
      if (bad || all)
        console.log(
          bad ? 'BAD' : 'ok',
          q,
          seed,
          w.shape,
          `s=${w.serviceMs.toFixed(0)} D=${w.calls[0]!.deadlineMs}`,
          'off',
          s(off),
          'on',
          s(on),
        )
    } catch (e) {
      console.log('ERR', q, seed, String(e).slice(0, 400))
    }
  }
  console.log(q, { fits, worst: worst.toFixed(2), gain: (son / soff).toFixed(2), ms: Date.now() - at })
}
