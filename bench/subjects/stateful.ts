// Subject "stateful": a pipeline, a chat, locks and sharded keys as whole programs, beside their usual alternatives.
import { rmSync } from 'node:fs'
import type { Plan } from '../harness/measure.ts'
import { type Figure, type Goal, OURS, type Prepared, type Subject, type Work } from '../harness/runner.ts'
import { runnableWorks } from '../peers/on-demand.ts'
import { findProgram } from '../peers/servers.ts'
import { FOLDER_VARIABLE } from '../workloads/programs.ts'
import { writeAccessLog } from '../workloads/stateful.ts'
import { compilePrograms } from './programs.ts'

const SERVERS: Readonly<Record<string, string>> = { Redlock: 'redis-server', Moleculer: 'nats-server' }

const figure = (key: string, work: string, unit: string, ...goals: Goal[]): Figure => ({
  key,
  work,
  unit,
  better: 'less',
  goals,
})
const within = (times: number, against: string): Goal => ({ kind: 'ratio', against, atLeast: 1 / times })

function missingServer(contender: string): string | undefined {
  const server = SERVERS[contender]
  return server === undefined || findProgram(server) !== undefined ? undefined : `${server} is not on the PATH`
}

async function prepare(works: readonly Work[], plan: Plan): Promise<Prepared> {
  const runnable = await runnableWorks(works, plan, missingServer)
  const folder = await compilePrograms()
  if (works.some(({ id }) => id === 'stateful-pipeline')) writeAccessLog(folder, plan)
  return { ...runnable, env: { [FOLDER_VARIABLE]: folder }, close: () => rmSync(folder, { recursive: true }) }
}

export const stateful: Subject = {
  name: 'stateful',
  works: [
    {
      id: 'stateful-pipeline',
      contenders: [OURS, 'troupe, threads: 2', 'troupe, batches', 'one thread', 'postMessage'],
      figures: [
        figure('ms', '400,000 records', 'ms', within(1, 'one thread')),
        figure('cpuMs', '400,000 records, processor time', 'ms'),
        figure('megabytes', '400,000 records, peak memory', 'MB'),
      ],
    },
    {
      id: 'stateful-chat',
      contenders: [OURS, 'troupe, threads: 0', 'troupe, HTTP calls', 'Socket.IO'],
      figures: [
        figure('first', 'chat, first 5 s, processor time per delivery', 'µs', within(1.2, 'Socket.IO')),
        figure('firstP99', 'chat, first 5 s, delay, p99', 'ms'),
        figure('later', 'chat, after 20 s, processor time per delivery', 'µs', within(1.2, 'Socket.IO')),
        figure('laterP99', 'chat, after 20 s, delay, p99', 'ms'),
        figure('game', 'game, processor time per delivery', 'µs'),
        figure('megabytes', 'peak memory of the server', 'MB'),
      ],
    },
    {
      id: 'stateful-accounts',
      contenders: [OURS, 'Redlock'],
      figures: [
        figure('ms', '45,000 locks on 10,000 names', 'ms', within(1, 'Redlock')),
        figure('contendedMs', '6,000 locks on 8 names', 'ms'),
        figure('contendedP99', 'a lock on one of 8 names, p99', 'ms'),
      ],
    },
    {
      id: 'stateful-twins',
      contenders: [OURS, 'Moleculer'],
      figures: [
        figure('firstMs', 'first call to 100,000 keys', 'ms', within(1, 'Moleculer')),
        figure('furtherMs', '300,000 further calls', 'ms'),
      ],
    },
    {
      id: 'stateful-idle',
      contenders: [OURS, 'Moleculer'],
      figures: [
        figure('cpuMs', 'an idle node, processor time', 'ms/s', { kind: 'atMost', value: 10 }),
        figure('megabytes', 'an idle node, peak memory', 'MB'),
      ],
    },
  ],
  prepare,
}
