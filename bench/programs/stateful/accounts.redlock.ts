// Redlock's `using` renews the lease and has an abort signal. Its default of ten tries, 200 ms apart, is too few here.
import type * as Ioredis from 'ioredis'
import { requirePeer, settings } from './member.ts'
import { workUnder } from './accounts.work.ts'

interface Locks {
  using(names: string[], leaseMs: number, work: () => Promise<void>): Promise<void>
}
const { Redis } = requirePeer('ioredis') as typeof Ioredis
const { default: Redlock } = requirePeer('redlock') as { default: new (clients: object[], options: object) => Locks }

const redis = new Redis(settings.port, '127.0.0.1')
await redis.ping()
const redlock = new Redlock([redis], { retryCount: -1, retryDelay: 10, retryJitter: 5 })
workUnder((name, work) => redlock.using([name], 10_000, work))
