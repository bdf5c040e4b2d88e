// One contender, one work, one process: started by the harness, says what it found, and ends. By hand, to profile:
// `node --cpu-prof bench/harness/trial.ts tell troupe`.
//
// Invariants: only the contender's own module is loaded, so nobody measures with another's code in memory; the result
// is sent whole or not at all; the exit is forced, because what a contender leaves open is not what is measured here.

import { enableCompileCache } from 'node:module'
import { FULL, type Plan, type Trials } from './measure.ts'

/** Our own works stand in several files. The first that has this one is the last that is loaded. */
async function oursFor(work: string): Promise<Trials> {
  const files: readonly (() => Promise<{ trials: Trials }>)[] = [
    () => import('../peers/troupe.ts'),
    () => import('../peers/troupe-channels.ts'),
    () => import('../peers/troupe-calls.ts'),
    () => import('../peers/troupe-balance.ts'),
    () => import('../peers/troupe-moving.ts'),
    () => import('../peers/troupe-ring.ts'),
    () => import('../peers/troupe-processes.ts'),
    () => import('../peers/troupe-shards.ts'),
    () => import('../peers/troupe-paxos.ts'),
    () => import('../peers/troupe-lock.ts'),
    () => import('../peers/troupe-available.ts'),
    () => import('../peers/troupe-events.ts'),
    () => import('../peers/http.ts'),
  ]
  for (const load of files) {
    const { trials } = await load()
    if (work in trials) return trials
  }
  return {}
}

/** Who can be measured, by the name in the table. */
const contenders: Readonly<Record<string, (work: string) => Promise<Trials>>> = {
  troupe: oursFor,
  'troupe, try first': async () => (await import('../peers/troupe-channels.ts')).tried,
  'troupe tell': async () => (await import('../peers/troupe-channels.ts')).told,
  'troupe ask': async () => (await import('../peers/troupe-channels.ts')).asked,
  'troupe, pool': async () => (await import('../peers/troupe-calls.ts')).pooled,
  'troupe, ask': async () => (await import('../peers/troupe-calls.ts')).asked,
  'troupe, by the hubs': async () => (await import('../peers/troupe-processes.ts')).byHubs,
  'troupe, by the server': async () => (await import('../peers/troupe-processes.ts')).byServer,
  'troupe, balance off': async () => (await import('../peers/troupe-balance.ts')).unbalanced,
  'troupe, other thread': async () => (await import('../peers/troupe-lock.ts')).otherThread,
  'troupe, replicated': async () => (await import('../peers/troupe-lock.ts')).onThreeNodes,
  'troupe, replicated keys': async () => (await import('../peers/troupe-available.ts')).replicatedKeys,
  'troupe, sharded keys': async () => (await import('../peers/troupe-available.ts')).shardedKeys,
  'troupe, not durable': async () => (await import('../peers/troupe-paxos.ts')).inMemory,
  'troupe, ketama': async () => (await import('../peers/troupe-ring.ts')).ketama,
  'troupe, rendezvous': async () => (await import('../peers/troupe-ring.ts')).rendezvous,
  'troupe, jump': async () => (await import('../peers/troupe-ring.ts')).jump,
  'troupe, maglev': async () => (await import('../peers/troupe-ring.ts')).maglev,
  hono: async () => (await import('../peers/http.ts')).byHand,
  'NATS request': async () => (await import('../peers/nats-request.ts')).trials,
  'JetStream client': async () => (await import('../peers/jetstream.ts')).trials,
  redlock: async () => (await import('../peers/redlock.ts')).trials,
  etcd3: async () => (await import('../peers/etcd.ts')).trials,
  hashring: async () => (await import('../peers/hashring.ts')).trials,
  postMessage: async () => {
    const [calls, moving] = await Promise.all([
      import('../peers/post-message.ts'),
      import('../peers/post-message.moving.ts'),
    ])
    return { ...calls.trials, ...moving.trials }
  },
  'postMessage ×256': async () => (await import('../peers/post-message.ts')).batched,
  'process.send': async () => (await import('../peers/process-peers.ts')).channel,
  'JSON lines': async () => (await import('../peers/process-peers.ts')).jsonLines,
  echo: async () => (await import('../peers/process-peers.ts')).echo,
  'bare TLS': async () => (await import('../peers/process-peers.ts')).bareTls,
  comlink: async () => (await import('../peers/comlink.ts')).trials,
  piscina: async () => (await import('../peers/piscina.ts')).trials,
  'piscina, concurrent': async () => (await import('../peers/piscina.ts')).concurrent,
  'bare ring': async () => (await import('../peers/bare-ring.ts')).trials,
  workerpool: async () => (await import('../peers/workerpool.ts')).trials,
  nact: async () => (await import('../peers/nact.ts')).trials,
  xstate: async () => (await import('../peers/xstate.ts')).trials,
  effect: async () => (await import('../peers/effect.ts')).trials,
  'effect, whileLoop': async () => (await import('../peers/effect.ts')).looped,
  'effect in batches': async () => (await import('../peers/effect.ts')).batched,
  'port, windowed': async () => (await import('../peers/port.ts')).windowed,
  'port, unbounded': async () => (await import('../peers/port.ts')).unbounded,
  'port, ping-pong': async () => (await import('../peers/port.ts')).pingPong,
  go: async () => (await import('../peers/go.ts')).trials,
  'go, locked': async () => (await import('../peers/go.ts')).locked,
}

/** Troupe in the subject `savina`. `threads`: how many host threads there are. */
async function oursInSavina(work: string, threads: 1 | 2): Promise<Trials> {
  if (work.includes('demo')) return (await import('../peers/demo.ts')).demoTrials(threads)
  if (work.includes('orders')) return (await import('../peers/troupe-orders.ts')).trials
  return (await import('../peers/troupe-savina.ts')).programTrials(threads)
}

const savinaContenders: typeof contenders = {
  troupe: work => oursInSavina(work, 1),
  'troupe, balance': work => oursInSavina(work, 2),
  'troupe, 2 threads': work => oursInSavina(work, 2),
  'troupe, awaited': async () => (await import('../peers/troupe-savina.ts')).awaited,
  'troupe, plain actors': async () => (await import('../peers/troupe-orders.ts')).plainActors,
  baseline: async () => (await import('../peers/demo.ts')).demoTrials(1, process.env['TROUPE_BASELINE']),
  erlang: async () => (await import('../peers/savina-native.ts')).erlang,
  go: async () => (await import('../peers/savina-native.ts')).go,
  postMessage: async () => (await import('../peers/orders-by-hand.ts')).postMessage,
  'JSON lines': async () => (await import('../peers/orders-by-hand.ts')).jsonLines,
}

/** The subjects whose actors are in a store: `persistent`, `workflows` and `scale`. */
const storedContenders: typeof contenders = {
  troupe: async () => (await import('../peers/troupe-stored.ts')).onPostgres,
  'troupe, SQLite': async () => (await import('../peers/troupe-stored.ts')).onSqlite,
  'troupe, threads: 0': async () => (await import('../peers/troupe-stored.ts')).onOneThread,
  'plain SQL': async () => (await import('../peers/plain-sql.ts')).trials,
  DBOS: async () => (await import('../peers/dbos.ts')).trials,
  Restate: async () => (await import('../peers/restate.ts')).trials,
}

const jobContenders: typeof contenders = {
  troupe: async () => (await import('../peers/troupe-jobs.ts')).trials,
  'troupe, step limit': async () => (await import('../peers/troupe-jobs.ts')).onSteps,
  'troupe, small queue': async () => (await import('../peers/troupe-jobs.ts')).small,
  'pg-boss': async () => (await import('../peers/pg-boss.ts')).trials,
}

const scaleContenders: typeof contenders = {
  troupe: async work =>
    work === 'scale-year'
      ? (await import('../peers/troupe-year.ts')).trials
      : (await import('../peers/troupe-scale.ts')).trialsOf('full'),
  'troupe, a tenth': async () => (await import('../peers/troupe-scale.ts')).trialsOf('tenth'),
}

const programContenders: typeof contenders = {
  troupe: async () => (await import('../workloads/programs.ts')).programTrials('troupe'),
  piscina: async () => (await import('../workloads/programs.ts')).programTrials('piscina'),
  'one thread': async () => (await import('../workloads/programs.ts')).programTrials('single'),
}

function contendersOf(work: string, name: string): typeof contenders {
  if (work.startsWith('stateful-'))
    return { [name]: async () => (await import('../workloads/stateful.ts')).statefulTrials(name) }
  if (work.startsWith('pool-')) return { [name]: async () => (await import('../workloads/pool.ts')).poolTrials(name) }
  if (work.startsWith('programs-')) return programContenders
  if (work.startsWith('savina-')) return savinaContenders
  if (work.startsWith('jobs-')) return jobContenders
  if (/^scale-(cluster|sharding)-/.test(work))
    return { troupe: async () => (await import('../cluster-scale/works.ts')).trials }
  if (work.startsWith('scale-')) return scaleContenders
  return /^(persistent|workflows)-/.test(work) ? storedContenders : contenders
}

// As a program that cares for its start would: this repository runs TypeScript, which is otherwise stripped anew each
// time.
enableCompileCache()

const [work = '', name = '', plan] = process.argv.slice(2)
const trial = (await contendersOf(work, name)[name]?.(work))?.[work]
if (!trial) throw new Error(`${name} has no trial ${work}`)
const figures = await trial(plan === undefined ? FULL : (JSON.parse(plan) as Plan))
if (process.send) process.send(figures, () => process.exit(0))
else {
  console.log(figures)
  process.exit(0)
}
