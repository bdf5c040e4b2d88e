// A real system's store, on its main thread: decides where the store runs, connects threads to it, and reports its health.
//
// Invariants:
// - The store in a `dataDir` is created only when this node needs it, never because another node asks about it.
// - The store has a thread of its own, unless only the main thread needs it, and it is PostgreSQL or bundled.
import { existsSync } from 'node:fs'
import { clearTimeout, setImmediate, setTimeout } from 'node:timers'
import type { StoreIdentity } from '../../core/platform.ts'
import type { JoinableThread } from '../../core/cluster/thread.ts'
import { isBundled } from '../../runtime/offload/own-files.ts'
import { NodeConnection, PortConnection, type StoreAccess } from '../../runtime/store/port-connection.ts'
import { StoreThread } from '../../runtime/store/store-thread.ts'
import type { ClockOrigin } from '../../runtime/lanes/clock.ts'
import { auditCluster } from '../../store/cluster-audit.ts'
import type { StoreInfo } from '../../store/contract.ts'
import type { StoreDescription } from '../../store/description.ts'
import { StoreUnavailable } from '../../store/errors.ts'
import { expulsionOf, senderOf } from '../../store/fencing.ts'
import { withTimeout } from '../../core/timeout.ts'
import { healthEvents, type StoreHealth } from '../../store/health.ts'
import type { ProcessIdentity } from '../../store/process-tables.ts'
import { compareStores, type ListBeats, type NodeThread } from '../../store/same-store.ts'
import type { OpenedStore, ServiceCall, StoreService } from '../../store/service.ts'
import type { StoreSettings } from '../options/options.ts'

/** How long `createSystem` waits for a database that is down, as when both start at once. */
const OPEN_TIMEOUT_MS = 10_000
const OPEN_RETRY_DELAY_MS = 200
/** How long a node that has joined waits for the other nodes to name their stores. Its first use waits for them again. */
const JOIN_CHECK_TIMEOUT_MS = 2_000
const EXPEL_RETRY_DELAY_MS = 200
/** Longer than the store's thread needs to report a slow call by itself. */
const STALL_AFTER_MS = 2_000

type Emit = (event: string, data: unknown) => void

export class NodeStore extends NodeConnection {
  /** Undefined until the store is first needed. */
  health: StoreHealth | undefined
  readonly #description: StoreDescription
  readonly #origin: ClockOrigin
  readonly #emit: Emit
  readonly #cluster: string | undefined
  readonly #thread: StoreThread | undefined
  readonly #port: PortConnection | undefined
  /** The service on this thread, if the store has no thread of its own. */
  #service: Promise<StoreService> | undefined
  #info: StoreInfo | undefined
  #processId: string | undefined
  #isClosed = false
  /** Resolves when this process first renews its row, as it has a persistent group. */
  readonly #present = Promise.withResolvers<void>()
  readonly #listBeats = (() => this.call('beats', [])) as ListBeats

  constructor(
    { description, isInDataDir }: StoreSettings,
    origin: ClockOrigin,
    hasOtherThreads: boolean,
    emit: Emit,
    cluster?: string,
  ) {
    const [lanes, file] = description.kind === 'sqlite' ? [1, description.path] : [description.lanes, undefined]
    super({ lanes, isInDataDir, file })
    this.#description = description
    this.#origin = origin
    this.#emit = emit
    this.#cluster = cluster
    if (!hasOtherThreads && (description.kind === 'postgres' || isBundled())) return
    this.#thread = new StoreThread(description, origin, {
      starting: () => this.#starting(),
      identity: () => this.#identity(),
      changed: health => this.#changed(health),
      lost: lastError => this.#lost(lastError),
    })
    this.#port = new PortConnection(this.access())
    this.#port.onRewound = () => this.onRewound()
  }

  /** Returns what one more thread needs to reach the store. */
  access(): StoreAccess {
    return { control: this.#thread!.addThread(), lanes: this.lanes, isInDataDir: this.isInDataDir, file: this.file }
  }

  call(name: string, args: readonly unknown[]): Promise<unknown> {
    if (name === 'identify' && this.isInDataDir && this.health === undefined) return this.#identifyUnopened(args[0])
    const answer = this.#callService(name as ServiceCall, args)
    if (name === 'sweep' && this.#thread !== undefined) this.#watchForStall(answer)
    if (name === 'presence') this.#present.resolve()
    return answer
  }

  /** Opens the store. Rejects with StoreUnusable at once, and with StoreUnavailable if it stays down. */
  async open(core: JoinableThread): Promise<void> {
    const until = core.platform.now() + OPEN_TIMEOUT_MS
    const opened = async (): Promise<void> => {
      while (this.#info === undefined && core.platform.now() < until) {
        try {
          this.#info = ((await this.call('open', [])) as OpenedStore).info
        } catch (error) {
          if (!(error instanceof StoreUnavailable) || this.#isClosed) throw error
          await core.sleep(OPEN_RETRY_DELAY_MS)
        }
      }
    }
    await withTimeout(core, OPEN_TIMEOUT_MS, opened())
    if (this.#info === undefined) {
      const why = this.health?.lastError ?? `the store at ${this.#location} has not answered`
      throw new StoreUnavailable(`createSystem: cannot open the store within ${OPEN_TIMEOUT_MS} ms: ${why}`)
    }
    // The health comes on another port than the answer, and may be later.
    if (this.health?.state !== 'up') this.#changed((await this.call('health', [])) as StoreHealth)
  }

  /** Rejects with StoreUnusable if the cluster, which this node has just joined, uses another store than the open one. */
  async compare(core: JoinableThread & NodeThread): Promise<void> {
    void this.#audit(core)
    if (this.#info === undefined) return
    // An outage does not fail the join: the first use of the store compares again.
    const listBeats: ListBeats = () => this.#listBeats().catch(() => undefined)
    await withTimeout(core, JOIN_CHECK_TIMEOUT_MS, compareStores(core, this.#info, 'in use', listBeats))
  }

  /** One audit is enough, as the later of two processes sees the earlier one. */
  async #audit(core: JoinableThread & NodeThread): Promise<void> {
    await this.#present.promise
    while (!this.#isClosed) {
      try {
        const text = await auditCluster(core, this.#listBeats, this.#identity().id)
        if (text !== undefined && !core.phase.isStopping)
          this.#emit('log', { actor: 'store', level: 'error', text, data: undefined })
        return
      } catch {
        // The health has the reason, and the next attempt starts with a pause.
      }
    }
  }

  /** Makes the store refuse a node that is down. Only a node with a majority may say so, and waits until it has one. */
  async expel(core: JoinableThread, node: string): Promise<void> {
    const { platform } = core
    for (; this.health !== undefined && !this.#isClosed; await core.sleep(EXPEL_RETRY_DELAY_MS)) {
      const sender = senderOf(platform)
      if (sender === undefined) return
      if (!platform.leased!()) continue
      // The health has the reason for a failure, as sweeps meet it too.
      if (await this.call('expel', [expulsionOf(node, platform.wall(), sender)]).catch(() => {})) return
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#port?.close()
    await this.#thread?.close()
    await (await this.#service)?.close()
  }

  async #callService(name: ServiceCall, args: readonly unknown[]): Promise<unknown> {
    if (this.#port !== undefined) return await this.#port.call(name, args)
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    return await (await (this.#service ??= this.#startService())).call(name, args)
  }

  /**
   * Reports the store as slow while a sweep is unanswered for long. A sync on a stalled disk blocks the store's thread,
   * which then cannot report anything itself.
   */
  #watchForStall(answer: Promise<unknown>): void {
    let isAnswered = false
    const check = (): void => {
      if (isAnswered || this.health?.state !== 'up') return
      this.#changed({ ...this.health, state: 'slow', since: Date.now() })
      const refresh = (): Promise<void> => this.call('health', []).then(health => this.#changed(health as StoreHealth))
      answer.then(refresh, refresh).catch(() => {})
    }
    // The immediate lets an answer in that has come while this thread was blocked.
    const timer = setTimeout(() => setImmediate(check), STALL_AFTER_MS).unref()
    const answered = (): void => {
      isAnswered = true
      clearTimeout(timer)
    }
    answer.then(answered, answered)
  }

  async #startService(): Promise<StoreService> {
    const health = this.#starting()
    const { realService } = await import('../../runtime/store/real-service.ts')
    const onHealth = (next: StoreHealth): void => this.#changed(next)
    return realService(this.#description, this.#identity(), this.#origin, {
      health,
      onHealth,
      onRewound: () => this.onRewound(),
    })
  }

  /** Names the store in this node's `dataDir`, if the other node wants to know. One that shares the folder has created it. */
  async #identifyUnopened(isWanted: unknown): Promise<unknown> {
    const location = this.#location
    if (isWanted !== true) return undefined
    if (existsSync(location)) return await this.#callService('identify', [])
    return { id: undefined, location, isInUse: false } satisfies StoreIdentity
  }

  /** The location until the store is open. The URL, which may have a password, is parsed only then. */
  get #location(): string {
    return this.file ?? 'PostgreSQL'
  }

  #identity(): ProcessIdentity {
    const id = (this.#processId ??= this.uniqueId())
    return { id, cluster: this.#cluster ?? id }
  }

  #starting(): StoreHealth {
    const opening = { id: undefined, state: 'opening', since: Date.now(), lastError: undefined, rewinds: 0 } as const
    return (this.health ??= { kind: this.#description.kind, location: this.#location, ...opening })
  }

  #changed(health: StoreHealth): void {
    const events = healthEvents(this.health, health)
    this.health = health
    for (const [event, data] of events) this.#emit(event, data)
  }

  #lost(lastError: string): void {
    const health = this.#starting()
    this.#changed({ ...health, state: 'down', since: health.state === 'down' ? health.since : Date.now(), lastError })
  }
}
