// What the tests of rings need of simulated cores.
import type { Channel } from '@troupe/actors'
import { chanOf, type Cores, type CoresOptions, onCores } from './cores.ts'

/** A value that is too large for a ring. */
export const LARGE = 'x'.repeat(300_000)
export const upTo = (end: number): number[] => Array.from({ length: end }, (_, n) => n)
export const onRings = (run: (cores: Cores) => Promise<void>, options: CoresOptions = {}): Promise<void> =>
  onCores(run, { ...options, rings: true })
export const hasRing = (end: Channel<any>): boolean => chanOf(end).port !== undefined

/** A channel of the thread `creator`, with its ends on all three threads. */
export function everywhere<T>(cores: Cores, capacity: number, creator = 0): Channel<T>[] {
  const home = cores.channel<T>(creator, { capacity })
  return upTo(3).map(thread => (thread === creator ? home : cores.give(home, thread)))
}
/** Cuts a thread off, as if it were computing. Returns a function that releases the thread. */
export function block(cores: Cores, thread: number): () => void {
  const releases = [0, 1, 2].filter(other => other !== thread).map(other => cores.hold(other, thread))
  return () => releases.forEach(release => release())
}
/** The shared memory that the running threads hold, after they have freed what they can. */
export function takenBytes(cores: Cores): number {
  const running = cores.world.threads.filter(({ gone }) => !gone)
  for (const _ of upTo(2)) for (const { core } of running) core.channels.rings?.tidy()
  return cores.core(0).channels.ensureRings().arena.takenBytes
}
