// `sharedSystem`: one system for all the copies of a module that a framework evaluates.
//
// Invariants:
// - A declaration has at most one system at a time. The next one starts when the previous one has closed.
// - A start that fails leaves nothing running, and the next call tries again.
// - Only an edit restarts a system, and never in production. None starts after a signal has closed the previous one.
// - Once a server has closed, the system keeps the process alive only for what the program awaits.
import { claimName, withoutQuery } from '../../core/behaviors/evaluations.ts'
import { type Module, urlOfModule } from '../../core/behaviors/module-url.ts'
import { InvalidCall, SystemClosed } from '../../core/errors.ts'
import { checkSameInDevelopment } from '../../disk/data-path.ts'
import { displayPath, pathOf } from '../../runtime/modules/application-files.ts'
import { afterPrerendering, isBuild } from '../../runtime/modules/build-mark.ts'
import { callTracking, halt, isHostThread, isLoadingModule } from '../../runtime/modules/host-mark.ts'
import { toolSettingsFor } from '../../runtime/modules/tool-settings.ts'
import type { AutoNodeOptions } from '../options/auto-options.ts'
import { createSystem } from '../create-system.ts'
import { EditWatch } from './edit-watch.ts'
import { onServerClosed, watchServers } from './http-servers.ts'
import type { IdleExit } from '../closing/idle-exit.ts'
import type { NodeOptions } from '../options/node-options.ts'
import type { SystemOptions } from '../options/options.ts'
import type { SignalOptions } from '../signals/exit-sequence.ts'
import type { System } from '../system.ts'

/** What `sharedSystem` returns. Call it for each use, as an edit replaces the system and its refs. */
export interface SystemGetter<T> {
  (): Promise<T>
  /**
   * Starts the system now, except during a build. On SIGTERM or Ctrl-C, the process's HTTP servers finish their requests,
   * the system closes, and the process exits. A framework's own `process.exit` waits for that. It takes the options of
   * `leaveOnSignal`, and replaces that call. After the signal, `process.exit` returns, and the code after it runs. With
   * `NODE_ENV=development`, the shutdown does not wait for requests.
   */
  start(options?: SignalOptions): Promise<void>
  /** Closes the system, if it runs. A later call starts a new one. */
  close(): Promise<void>
}

/** How a declaration makes its system. */
interface Recipe {
  /** True if the options leave out `allowExitOnIdle`, so that the process's servers decide. */
  readonly followsServers: boolean
  create(): Promise<System>
  setUp(system: System): unknown
}

/** One system of a declaration, from its creation on. */
interface Running {
  readonly system: Promise<SharingSystem>
  /** What the set-up has returned. */
  readonly value: Promise<unknown>
  /** Resolves when the system listens for signals, and serves its probes. */
  listening?: Promise<void>
}

/** What a real system has beyond `System`. */
type SharingSystem = System & {
  readonly isExiting: boolean
  readonly idleExit: IdleExit | undefined
  leaveOnSignal(options: SignalOptions, setUp: Promise<unknown>): Promise<void>
}

/** By module, and by position in it. A framework evaluates the application's modules again, but not this one. */
const declarations = new Map<string, Declaration>()

/**
 * Declares a system that any module may import: `export const actors = sharedSystem(import.meta, {}, async system =>
 * ({ carts: await system.spawn(sharded(cart)) }))`. The first `await actors()` starts it, and each gives what `setUp`
 * has returned. All copies of the module share it. When a development server has reloaded an edited behavior, the next
 * call restarts it. Call this at module level. Throws InvalidCall.
 */
export function sharedSystem<T>(
  meta: Module,
  options: SystemOptions<'auto' | AutoNodeOptions | NodeOptions>,
  setUp: (system: System) => T | PromiseLike<T>,
): SystemGetter<T> {
  const usage = 'sharedSystem: pass import.meta, the options of the system, and a function that sets it up'
  const url = urlOfModule(meta, usage)
  if (typeof setUp !== 'function') throw new InvalidCall(usage)
  let position = 0
  while (!claimName(meta, 'system', String(position))) position++
  const key = `${withoutQuery(url)} ${position}`
  const declaration = declarations.get(key) ?? new Declaration()
  declarations.set(key, declaration)
  const create = async (): Promise<System> => {
    const withDefaults = { ...options, allowExitOnIdle: options?.allowExitOnIdle ?? true }
    if (!isBuild()) {
      checkPaths(withDefaults, url)
      return await createSystem(withDefaults)
    }
    afterPrerendering(() => void declaration.close().catch(warnOfClose))
    return await createSystem(await (await import('./build-options.ts')).optionsForBuild(withDefaults))
  }
  declaration.recipe = { create, setUp, followsServers: options?.allowExitOnIdle === undefined }
  const use = (): Promise<T> => (isHostThread() ? useOnHostThread(url) : (declaration.use() as Promise<T>))
  const start = async (signalOptions: SignalOptions = {}): Promise<void> => {
    if (isBuild()) return
    declaration.closeOnSignal(signalOptions)
    await use()
  }
  return Object.assign(use, { start, close: () => declaration.close() })
}

function checkPaths({ dataDir, store }: Pick<SystemOptions, 'dataDir' | 'store'>, url: string): void {
  const module = pathOf(url)
  if (module === undefined) return
  const root = isProduction() ? toolSettingsFor(module)?.root : undefined
  if (typeof dataDir === 'string') checkSameInDevelopment('sharedSystem: dataDir', dataDir, module, root)
  if (store?.kind === 'sqlite') checkSameInDevelopment('sharedSystem: the store', store.path, module, root)
}

const isProduction = (): boolean => process.env['NODE_ENV'] === 'production'

/** Reports a failed close that the application has not asked for, and so cannot catch. */
function warnOfClose(error: unknown): void {
  process.emitWarning(`sharedSystem: ${String(error)}`, 'TroupeWarning')
}

function useOnHostThread(url: string): Promise<never> {
  if (isLoadingModule() && !callTracking.isInCall?.()) return halt()
  const text = `the system of ${displayPath(url)} exists only on the main thread. In a handler use ctx, or a ref that you have passed to the actor`
  return Promise.reject(new InvalidCall(text))
}

class Declaration {
  /** Comes from the module's last evaluation. */
  recipe!: Recipe
  #signalOptions: SignalOptions | undefined
  /** Servers that had closed by then do not end its systems. */
  #closedServers = watchServers()
  #running: Running | undefined
  #latest: SharingSystem | undefined
  #closing: Promise<unknown> = Promise.resolve()
  readonly #edits = new EditWatch()

  constructor() {
    onServerClosed(() => this.#updateExitRule())
  }

  /** From now on, each system of this declaration closes on a signal. */
  closeOnSignal(options: SignalOptions): void {
    this.#signalOptions = options
    this.#closedServers = watchServers()
    this.#updateExitRule()
  }

  #updateExitRule(): void {
    if (this.recipe.followsServers) this.#latest?.idleExit?.followServers(watchServers() > this.#closedServers)
  }

  async use(): Promise<unknown> {
    if (!isProduction() && this.#edits.take()) this.close().catch(warnOfClose)
    const running = (this.#running ??= this.#start())
    const [{ system, value }, options] = [running, this.#signalOptions]
    // The set-up may continue workflows, so the system listens while it runs.
    if (options !== undefined) running.listening ??= system.then(created => created.leaveOnSignal(options, value))
    try {
      return (await Promise.all([value, running.listening]))[0]
    } catch (error) {
      // After a signal, a close would cut the leave short.
      if (this.#running === running && !this.#latest?.isExiting) this.close().catch(warnOfClose)
      await this.#closing
      throw error
    }
  }

  #start(): Running {
    const system = this.#closing.then(() => {
      // A new system would miss the signal, and the exit would cut its steps.
      if (this.#latest?.isExiting) throw new SystemClosed('sharedSystem: the process is about to exit')
      return this.recipe.create() as Promise<SharingSystem>
    })
    const value = system.then(async created => {
      this.#latest = created
      if (created.idleExit !== undefined) created.idleExit.leave = () => this.close('leave')
      this.#updateExitRule()
      await Promise.resolve() // lets `use` listen for signals first
      return await this.recipe.setUp(created)
    })
    return { system, value }
  }

  async close(how: 'close' | 'leave' = 'close'): Promise<void> {
    const running = this.#running
    // The callers of `use` have been told why a system did not start.
    const closing =
      running &&
      Promise.allSettled([running.system, running.value, running.listening]).then(([created]): unknown =>
        created.status === 'fulfilled' ? created.value[how]() : undefined,
      )
    this.#running = undefined
    this.#closing = Promise.allSettled([this.#closing, closing])
    await (closing ?? this.#closing)
  }
}
