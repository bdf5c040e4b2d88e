// The logical threads of a simulated process. Users see one thread, but it is a series of incarnations, as in
// production.
//
// Invariants:
// - A thread that is lost, or blocked for too long, is replaced by a thread with the next free number.
// - After delays that the seed chooses, the replacement first accepts frames, then runs and takes over.
// - Each thread notices the replacement on its own, and only after it has noticed the loss.
// - In an upgrade the replacement already runs, and notices the old thread's end at once. A real one also does so
//   before it reads frames from threads that know of it.
import { PREFERENCE_IN_ACTORS } from '../../core/platform.ts'
import { SystemClosed } from '../../core/errors.ts'
import type { LogicalThreads } from '../../core/upgrade/rollout.ts'
import type { Upgrade } from '../../core/behaviors/registry.ts'
import type { ThreadRules } from '../../system/options/options.ts'
import type { SimThread } from './thread.ts'
import type { World } from './world.ts'

export class SimLogicalThreads implements LogicalThreads {
  /** The replacement that has taken over from each lost thread, or -1 if there will be none. */
  readonly replacements = new Map<number, number>()
  readonly hasFreeSlot = true
  readonly #world: World
  readonly #rules: ThreadRules
  /** The simulated threads that the watchdog has reported as blocked. */
  readonly #reportedBlockedThreads = new Set<SimThread>()
  /** The replacement of each lost or retiring thread, including replacements that are still starting. */
  readonly #successors = new Map<number, number>()
  /** The hot code upgrades that each thread has loaded, by thread number. */
  readonly #upgrades = new Map<number, readonly Upgrade[]>()
  #closing = false

  constructor(world: World, rules: ThreadRules) {
    this.#world = world
    this.#rules = rules
  }

  current(thread: number): number {
    if (this.#world.threads[thread] === undefined) return -1
    const next = this.#successors.get(thread)
    return next === undefined ? thread : this.current(next)
  }

  awaited(thread: number): boolean {
    return this.#world.threads[thread]?.gone === true && this.replacements.get(thread) !== -1
  }

  /**
   * Returns the thread for a new actor: the one with the fewest actors. It prefers running threads, then starting ones,
   * then lost ones that will be replaced, then blocked ones.
   */
  place(preferred?: number, loadOf = (thread: number): number => this.#world.threads[thread]!.actors): number {
    const { threads, random, count } = this.#world
    const current = Array.from({ length: count - 1 }, (_, logicalThread) => threads[this.current(logicalThread + 1)]!)
    const running = current.filter(thread => thread.state === 'running' && !this.#reportedBlockedThreads.has(thread))
    const blocked = current.filter(({ state }) => state === 'running')
    const starting = current.filter(({ state }) => state === 'starting')
    const awaited = current.filter(({ thread }) => this.awaited(thread))
    const candidates = [running, starting, awaited, blocked].find(({ length }) => length > 0)
    if (candidates === undefined) return 0
    const fewest = Math.min(...candidates.map(({ thread }) => loadOf(thread)))
    if (candidates.some(({ thread, actors }) => thread === preferred && actors < fewest + PREFERENCE_IN_ACTORS))
      return preferred!
    const least = candidates.filter(({ thread }) => loadOf(thread) === fewest)
    return least[random.below(least.length)]!.thread
  }

  lose(lost: SimThread, error: Error): void {
    if (lost.state !== 'running') return
    this.#world.scheduler.story.add('»', '', `the thread is lost: ${error.message}`, lost)
    lost.end('lost')
    this.#world.emit('threadLost', { thread: lost.thread, error })
    if (this.#successors.has(lost.thread)) return this.#handOver(lost)
    if (this.#rules.replaceThreads) void this.#replace(lost)
    else this.#announceReplacement(lost.thread, -1)
  }

  hang(thread: SimThread): void {
    if (thread.state !== 'running' || thread.hangs) return
    thread.hangs = true
    const { blockedAfter, endBlockedAfter, keepsThreadsWithUnsavedState } = this.#rules
    const event = { thread: thread.thread, ms: blockedAfter, actor: undefined, method: undefined }
    void this.#afterDelay(blockedAfter, () => {
      if (thread.gone) return
      this.#reportedBlockedThreads.add(thread)
      this.#world.emit('threadBlocked', event)
    })
    if (keepsThreadsWithUnsavedState === true && thread.core.directory.atRisk[0]! > 0) return
    void this.#afterDelay(endBlockedAfter, () =>
      this.lose(thread, new Error(`it did nothing else for ${endBlockedAfter} ms`)),
    )
  }
  get blocked(): number[] {
    return [...this.#reportedBlockedThreads].filter(({ gone }) => !gone).map(({ thread }) => thread)
  }

  /** Stops replacing threads. Replacements that have already started continue. */
  close(): void {
    this.#closing = true
    for (const { thread, state } of this.#world.threads) {
      if (state === 'lost' && !this.#successors.has(thread) && !this.replacements.has(thread))
        this.#announceReplacement(thread, -1)
    }
  }

  async #replace(lost: SimThread): Promise<void> {
    if (this.#closing) return this.#announceReplacement(lost.thread, -1)
    const { random, latency } = this.#world
    let successor: SimThread | undefined
    await this.#afterDelay(random.delay(latency), () => {
      if (this.#closing) return
      successor = this.#world.addThread(lost.slot, 'starting')
      this.#successors.set(lost.thread, successor.thread)
      this.#upgrades.set(successor.thread, this.#upgrades.get(lost.thread) ?? [])
    })
    if (successor === undefined) return
    const by = successor
    await this.#afterDelay(random.delay(latency), () => {
      this.#enter(by)
      by.core.takeover.begin(this.#threadsToTakeOver(lost))
      this.#announceReplacement(lost.thread, by.thread)
      this.#world.emit('threadReplaced', { thread: lost.thread, by: by.thread })
    })
  }

  // ── upgrades ──────────────────────────────────────────────────────────────────────────────────────────────────

  get lines(): readonly number[] {
    return Array.from({ length: this.#world.count - 1 }, (_, index) => index + 1)
  }
  get retiring(): readonly number[] {
    return [...this.#successors.keys()].filter(thread => !this.#world.threads[thread]!.gone).toSorted((a, b) => a - b)
  }
  async start(logicalThread: number, upgrades: readonly Upgrade[]): Promise<number> {
    const world = this.#world
    const before = await this.#waitUntilRunning(logicalThread)
    const next = world.addThread(this.#freeSlot(), 'starting')
    this.#upgrades.set(next.thread, [...(this.#upgrades.get(before.thread) ?? []), ...upgrades])
    await this.#afterDelay(world.random.delay(world.latency), () => this.#enter(next))
    world.hub?.hub.catchUp(next.thread)
    world.hub?.onThread()
    return next.thread
  }
  async adopt(logicalThread: number, thread: number): Promise<readonly number[]> {
    const before = await this.#waitUntilRunning(logicalThread)
    const retiring = this.#world.threads.filter(other => !other.gone && this.current(other.thread) === before.thread)
    for (const other of retiring) this.#successors.set(other.thread, thread)
    this.#world.hub?.onThread()
    this.#world.emit('threadReplaced', { thread: before.thread, by: thread })
    return retiring.map(other => other.thread)
  }
  drop(thread: number): void {
    this.#world.threads[thread]!.end('ended')
    this.#announceReplacement(thread, -1)
  }

  /**
   * Returns an unused slot of the shared memory. An upgrade needs one, as two incarnations of a thread then run at
   * once.
   */
  #freeSlot(): number {
    const taken = new Set(this.#world.threads.filter(({ gone }) => !gone).map(({ slot }) => slot))
    let slot = 1
    while (taken.has(slot)) slot++
    return slot
  }
  /** Waits until the logical thread has a running incarnation, and returns it. */
  async #waitUntilRunning(logicalThread: number): Promise<SimThread> {
    const { threads, latency } = this.#world
    for (;;) {
      const thread = threads[this.current(logicalThread)]!
      if (this.#closing) throw new SystemClosed('upgrade: the system is closed')
      if (thread.state === 'running') return thread
      await this.#afterDelay(latency, () => {})
    }
  }
  #enter(thread: SimThread): void {
    thread.enter()
    void thread.core.upgrades.begin(this.#upgrades.get(thread.thread) ?? [], thread.core.nodes.whenKnown())
  }
  /** Handles the orderly end of a thread that an upgrade has drained. */
  ended(thread: SimThread): void {
    thread.end('ended')
    this.#handOver(thread)
  }
  /** Hands a thread that is gone over to its replacement, which already exists. */
  #handOver({ thread }: SimThread): void {
    const replacement = this.#successors.get(thread)!
    const present = this.#world.threads[this.current(thread)]!
    if (present.state === 'running') present.takeOver(thread, replacement)
    this.#announceReplacement(thread, replacement)
  }

  /**
   * Returns the threads whose actors a replacement must recover: `lost`, preceded by its lost predecessors whose vaults
   * (checkpoint stores that outlive a thread) still hold records.
   */
  #threadsToTakeOver(lost: SimThread): number[] {
    const { threads } = this.#world
    const before = [...this.#successors].find(([, next]) => next === lost.thread)?.[0]
    const left = before === undefined ? [] : this.#threadsToTakeOver(threads[before]!)
    return [
      ...left.filter(thread => threads[thread]!.state === 'lost' && threads[thread]!.vault!.bytes > 0),
      lost.thread,
    ]
  }

  #announceReplacement(lost: number, replacement: number): void {
    this.replacements.set(lost, replacement)
    for (const thread of this.#world.threads) if (thread.state === 'running') thread.follow(lost, replacement)
    this.#world.hub?.follow(lost, replacement)
  }

  async #afterDelay(ms: number, run: () => void): Promise<void> {
    if (ms === Infinity) return
    await this.#world.after(ms, this.#world.threads[0]!)
    run()
  }
}
