// The classic programs, each with the result that it gives when nothing disturbs it.
import type { System } from '@troupe/actors'
import { crawlerWithChannel, crawlerWithLock } from './crawler.ts'
import { fanOutAndIn } from './fan.ts'
import { hubAsActor, hubAsGoroutine } from './hub.ts'
import { paxos } from './paxos.ts'
import { pipeline, sieve } from './pipeline.ts'
import { rateLimiter } from './rate-limiter.ts'
import { ringAsActor } from './ring.ts'
import { workerPool } from './worker-pool.ts'

interface Classic {
  readonly run: (system: System) => Promise<unknown>
  readonly result: unknown
}

const CHAT = [
  ['one', 'two', 'three', 'four', 'five', 'six'],
  ['four', 'five', 'six'],
]
const CRAWL = { fetched: ['/', '/cmd', '/doc', '/doc/faq', '/pkg', '/pkg/fmt', '/pkg/os'], isOverloaded: false }
const LENGTHS = ['but 3', 'by 2', 'communicate 11', 'do 2', 'it 2', 'memory 6', 'not 3', 'share 5', 'sharing 7']

export const CLASSICS: Readonly<Record<string, Classic>> = {
  pipeline: { run: pipeline, result: [1, 16, 81, 256, 625, 1296, 2401, 4096] },
  sieve: { run: sieve, result: [2, 3, 5, 7, 11, 13] },
  fanOutAndIn: { run: fanOutAndIn, result: { lines: LENGTHS, count: 9 } },
  hubAsGoroutine: { run: hubAsGoroutine, result: CHAT },
  hubAsActor: { run: hubAsActor, result: CHAT },
  workerPool: {
    run: workerPool,
    result: { results: [2, 4, 6, 8, 10, 12, 14, 16, 18], farewells: [1, 2, 3].map(id => `worker ${id} has quit`) },
  },
  rateLimiter: { run: rateLimiter, result: { tokens: [1, 2, 3, 4, 5, 6, 7, 8], isWithinRate: true } },
  crawlerWithChannel: { run: crawlerWithChannel, result: CRAWL },
  crawlerWithLock: { run: crawlerWithLock, result: CRAWL },
  paxos: { run: paxos, result: { values: 1, wasProposed: true } },
  ringAsActor: { run: ringAsActor, result: [0, 1, 2, 3, 4, 5] },
}
