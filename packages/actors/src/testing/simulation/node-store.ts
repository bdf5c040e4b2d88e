// What the store's thread is to a real process: a simulated process's service, and each thread's connection to it.
//
// Invariants:
// - A call and its answer each take a time that the seed chooses. A lost thread gets no answer, and a blocked one waits.
// - A simulation that never uses its store takes no step and no random number for it.
import { SystemClosed } from '../../core/errors.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import type { StoreConnection } from '../../core/platform.ts'
import { healthEvents, type StoreHealth } from '../../store/health.ts'
import { type ServiceCall, StoreService } from '../../store/service.ts'
import { MAX_STEP_MS } from './platform.ts'
import type { SimDatabase, SimStore, StoreUser } from './store.ts'
import type { SimThread } from './thread.ts'
import { outsideOfScopes } from './waiting.ts'
import type { World } from './world.ts'

/** Sweeps also make the service delete what has expired, so they pause no longer than this. */
const MAX_SWEEP_PAUSE_MS = 3_600_000

export class SimNodeStore implements StoreUser {
  /** Undefined until the store is first needed. */
  health: StoreHealth | undefined
  /** The faults of this process's connection. */
  readonly faults: SimStore
  /** Ends the process at once. A cluster replaces it, as the other nodes must find out. */
  halt = (): void => {
    for (const thread of this.#world.threads) thread.state = 'lost'
  }
  readonly #world: World
  readonly #database: SimDatabase
  readonly #connections = new Map<SimThread, StoreConnection>()
  /** For each thread: the pending delivery of the latest notice that the store has lost commits. */
  readonly #lostCommitsNoticeByThread = new Map<SimThread, Promise<void>>()
  #service: StoreService | undefined

  constructor(world: World, database: SimDatabase) {
    this.#world = world
    this.#database = database
    this.faults = database.connect(this)
  }

  get name(): string {
    return nameOf(this.#world.node?.id ?? '')
  }
  /** The wall-clock time at which the next stored message must wake its actor. */
  get nextWake(): number {
    return this.#database.nextWake
  }
  get hasCrashed(): boolean {
    return this.#world.threads[0]!.state === 'lost'
  }

  /** Ends the process at once, and rejects the asks of the test, which stands outside it. Those of actors never end. */
  crash(): void {
    const { core } = this.#world.threads[0]!
    this.halt()
    core.phase.advance('crash')
    for (const ask of [...core.asks]) {
      const about = { actor: ask.target.id, method: ask.method, ran: 'unknown' } as const
      if (ask.sender === undefined)
        ask.fail(new SystemClosed(`${ask.method}: the simulated process has crashed`, about))
    }
  }

  clockJumped(): void {
    this.#database.changed()
  }
  connectionOf(thread: SimThread): StoreConnection {
    return this.#connections.get(thread) ?? this.#connect(thread)
  }
  async close(): Promise<void> {
    await this.#service?.close()
  }

  #connect(thread: SimThread): StoreConnection {
    const { scheduler, random } = this.#world
    const connection: StoreConnection = {
      lanes: this.#database.info.lanes,
      isInDataDir: false,
      file: undefined,
      isExclusive: this.#database.isExclusive,
      whenDue: run => this.#whenDue(thread, run),
      call: (name, args) => this.#call(thread, name as ServiceCall, args),
      onRewound: () => {},
      uniqueId: () => this.#database.newWriter(this),
      // A batch serves many actors, so what it waits for is not the wait of the first one.
      defer: run => void outsideOfScopes(() => scheduler.timer(random.delay(MAX_STEP_MS), thread, run)),
    }
    this.#connections.set(thread, connection)
    return connection
  }

  /** A failing store is swept as a real one is, so that its health shows the failure. */
  #whenDue(thread: SimThread, run: () => void): () => void {
    const { onChange, nextWake, faults } = this.#database
    const isFailing = [faults, this.faults].some(({ isDown, isFull }) => isDown || isFull)
    const ms = isFailing ? 0 : Math.max(0, Math.min(nextWake - thread.wall(), MAX_SWEEP_PAUSE_MS))
    const cancel = (): void => {
      cancelTimer()
      onChange.delete(wake)
    }
    // The thread's own timers take a step every few seconds of a long wait, so they only start the sweep.
    const wake = (): void => {
      cancel()
      cancelTimer = thread.core.later(0, run)
    }
    let cancelTimer = this.#world.scheduler.timer(ms, thread, wake)
    onChange.add(wake)
    return cancel
  }

  async #call(thread: SimThread, name: ServiceCall, args: readonly unknown[]): Promise<unknown> {
    // This query only leads to a warning. Like the other checks that only log, it must not change what a seed does.
    if (name === 'groups') return await this.#database.groups()
    await this.#travel(thread)
    try {
      return await (this.#service ??= this.#startService()).call(name, args)
    } finally {
      await this.#travel(thread)
      // Keep the order of a real message port: no answer may overtake the notice that the store has lost commits.
      if (this.#lostCommitsNoticeByThread.has(thread)) await this.#lostCommitsNoticeByThread.get(thread)
    }
  }

  async #travel(thread: SimThread): Promise<void> {
    const world = this.#world
    await world.after(world.random.delay(world.latency), thread)
    if (thread.hangs) await thread.core.sleep(0)
  }

  #startService(): StoreService {
    const world = this.#world
    const main = world.threads[0]!
    const { kind, location } = this.#database.info
    const opening = { id: undefined, state: 'opening', since: main.wall(), lastError: undefined, rewinds: 0 } as const
    const id = this.#database.newWriter(this)
    return new StoreService({
      process: { id, cluster: world.node === undefined ? id : 'nodes', pid: id, hasEnded: () => false },
      health: (this.health = { kind, location, ...opening }),
      clock: {
        now: () => main.now(),
        wall: () => main.wall(),
        setTimer: (ms, run) => outsideOfScopes(() => world.scheduler.timer(ms, main, run)),
      },
      open: () => Promise.resolve(this.faults.connection),
      onHealth: health => {
        if (this.hasCrashed) return
        const events = healthEvents(this.health, health)
        this.health = health
        for (const [event, data] of events) world.emit(event, data)
      },
      onRewound: () => {
        for (const [thread, connection] of this.#connections)
          this.#lostCommitsNoticeByThread.set(
            thread,
            this.#travel(thread).then(() => connection.onRewound()),
          )
      },
    })
  }
}
