// Troupe on the programs of the Savina suite (bench/workloads/savina).
//
// Settings: one host thread with the default options, or two with `balance: 'on'`. Skynet with asks has a longer
// `askDeadline`, as its top asks last as long as the whole run. All runs of a trial share one system.
import { createSystem, type SystemOptions } from '@troupe/actors'
import type { Trial, Trials } from '../harness/measure.ts'
import { timeProgram } from '../workloads/savina-runs.ts'
import { PATIENT, type Program } from '../workloads/savina/program.ts'

function trial(load: () => Promise<Program>, options: SystemOptions): Trial {
  return async plan => {
    if (plan.scale < 1) process.env['SAVINA_QUICK'] = '1'
    const program = await load()
    const system = await createSystem(options)
    return await timeProgram(plan, async (budgetMs, longRunMs) => {
      const times: number[] = []
      const until = performance.now() + budgetMs
      do {
        let startedAt = performance.now()
        await program.run(system, () => void (startedAt = performance.now()))
        times.push(performance.now() - startedAt)
      } while (times.at(-1)! < longRunMs && (times.length < 2 || performance.now() < until))
      return { times, megabytes: process.resourceUsage().maxRSS / 1_024 }
    })
  }
}

export function programTrials(threads: 1 | 2): Trials {
  const options: SystemOptions = threads === 1 ? { threads } : { threads, balance: 'on' }
  const patient = { ...options, askDeadline: PATIENT.deadline }
  return {
    'savina-ping-pong': trial(() => import('../workloads/savina/ping-pong.ts'), options),
    'savina-thread-ring': trial(() => import('../workloads/savina/thread-ring.ts'), options),
    'savina-counting': trial(() => import('../workloads/savina/counting.ts'), options),
    'savina-big': trial(() => import('../workloads/savina/big.ts'), options),
    'savina-chameneos': trial(() => import('../workloads/savina/chameneos.ts'), options),
    'savina-bank': trial(() => import('../workloads/savina/bank.ts'), options),
    'savina-dictionary': trial(() => import('../workloads/savina/dictionary.ts'), options),
    'savina-n-queens': trial(() => import('../workloads/savina/n-queens.ts'), options),
    'savina-fork-join': trial(() => import('../workloads/savina/fork-join.ts'), options),
    'savina-fib': trial(() => import('../workloads/savina/fib.ts'), options),
    'savina-skynet': trial(() => import('../workloads/savina/skynet.ts'), options),
    'savina-skynet-ask': trial(() => import('../workloads/savina/skynet-ask.ts'), patient),
  }
}

async function awaitedForkJoin(): Promise<Program> {
  const { forkAndJoin } = await import('../workloads/savina/fork-join.ts')
  return { run: system => forkAndJoin(system, true) }
}
/** Each spawn waits for its start, which is the default. */
export const awaited: Trials = { 'savina-fork-join': trial(awaitedForkJoin, { threads: 1 }) }
