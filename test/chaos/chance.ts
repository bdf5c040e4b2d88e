// What the subjects of `pnpm chaos` share: chance from a seed, counts, and how much memory this process has.
import { Session } from 'node:inspector/promises'
import { setTimeout as sleep } from 'node:timers/promises'

/** A small generator: the same seed, the same plan, though not the same course of events. */
export function generator(seed: number): () => number {
  let state = seed >>> 0 || 1
  return () => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return (state >>> 0) / 2 ** 32
  }
}

export const mib = (bytes: number): number => Math.round(bytes / 2 ** 20)
/** Bytes, without what is garbage. Each thread has a heap of its own, and only the inspector reaches those of the others. */
export async function resident(): Promise<number> {
  const collect = 'HeapProfiler.collectGarbage'
  const session = new Session()
  const threads = new Map<string, PromiseWithResolvers<void>>()
  session.connect()
  session.on('NodeWorker.attachedToWorker', ({ params }) => threads.set(params.sessionId, Promise.withResolvers()))
  session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => threads.get(params.sessionId)?.resolve())
  session.on('NodeWorker.detachedFromWorker', ({ params }) => threads.get(params.sessionId)?.resolve())
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  const message = JSON.stringify({ id: 1, method: collect })
  for (const [sessionId, collected] of [...threads]) {
    await session.post('NodeWorker.sendMessageToWorker', { sessionId, message })
    // one that hangs on purpose never answers
    await Promise.race([collected.promise, sleep(2_000)])
  }
  await session.post(collect)
  session.disconnect()
  return process.memoryUsage.rss()
}

export function add(counts: Record<string, number>, key: string, n = 1): void {
  counts[key] = (counts[key] ?? 0) + n
}
