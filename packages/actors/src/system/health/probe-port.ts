// The port at which a thread waits for an inspector's questions. The code that answers them, the probe, is loaded at
// the first one. So a system that nobody inspects pays for one idle channel on each thread.
//
// Invariant: an event is recorded once, on the thread where it happened if that has a probe, or else on the main one.
import { createRequire } from 'node:module'
import type { ProbedThread } from '../../inspect/probe/thread.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import type * as probeModule from '../../inspect/probe/probe.ts'
import type { Probe, SystemControl } from '../../inspect/probe/probe.ts'
import { Endpoint } from '../../runtime/inspection/endpoint.ts'
import type { SharedSystem } from '../../runtime/threads/shared-system.ts'
import { rejectDeadlockedWaits } from '../../core/thread/waiting.ts'
import { REJECT_DEADLOCKED_WAITS_REQUEST, REST_QUESTION, restOf } from './deadlock.ts'
import { IDLE_QUESTION, sentWhenIdle } from '../closing/idle-exit.ts'

/** The name under which a thread passes on an event that it has recorded. Its data is `[event, data]`. */
export const RECORDED_EVENT = '~recorded'

/** The key under which a system holds its main thread's port. */
export const probePort: unique symbol = Symbol('probePort')
export const probePortOf = (system: object): ProbePort => (system as { readonly [probePort]: ProbePort })[probePort]

/** The system, for the port of its main thread. */
interface Owner {
  readonly system: Pick<SystemControl, 'drain' | 'backup'> & SystemControl['maintenance'] & { close(): Promise<void> }
  isClosing(): boolean
}

export class ProbePort {
  readonly shared: SharedSystem
  readonly #owner: Owner | undefined
  readonly endpoint: Endpoint
  #loading: Promise<Probe> | undefined
  #probe: Probe | undefined

  constructor(shared: SharedSystem, core: ProbedThread, owner?: Owner) {
    this.shared = shared
    this.#owner = owner
    const load = async (): Promise<Probe> => {
      const { Probe } = await loadProbeModule()
      const announce = (event: string, data: unknown): void => core.emit(RECORDED_EVENT, [event, data])
      return (this.#probe = new Probe(core, this.endpoint, announce, owner && controlOf(shared, owner)))
    }
    this.endpoint = new Endpoint(shared, String(core.platform.thread), async question => {
      if (question.name === REST_QUESTION) return await restOf(core, question.args === true)
      if (question.name === REJECT_DEADLOCKED_WAITS_REQUEST) return rejectDeadlockedWaits(core, String(question.args))
      if (question.name === IDLE_QUESTION) return sentWhenIdle(core)
      return question.name === 'ping' ? null : (await (this.#loading ??= load())).answer(question)
    })
  }

  get isClosing(): boolean {
    return this.#owner?.isClosing() === true
  }
  /** Adds an event to the log that inspectors read. Returns false if nobody inspects this thread. */
  record(event: string, data: unknown): boolean {
    return this.#probe?.record(event, data) === true
  }
  /** Returns the lines that say who waits for what, on all threads. */
  async describeWaits(): Promise<string[]> {
    return (await import('../../inspect/views/waits-view.ts')).describeWaitsOf(this.shared)
  }
  close(): void {
    this.endpoint.close()
  }
}

/** In a program that has required this package, `import` loads a second instance, with other classes. */
async function loadProbeModule(): Promise<typeof probeModule> {
  const imported = await import('../../inspect/probe/probe.ts')
  return imported.Endpoint === Endpoint ? imported : createRequire(import.meta.url)('./start-probe.js')
}

function controlOf({ node }: SharedSystem, { system }: Owner): SystemControl {
  return {
    maintenance: system,
    drain: () => system.drain(),
    backup: (folder, options) => system.backup(folder, options),
    async recover() {
      const { markForRecovery } = await import('../cluster/recovery.ts')
      await system.close().catch(() => {}) // hooks that wait for a majority are cut off, and the system closes anyway
      await markForRecovery({ dataDir: node!.dataDir!, node: nameOf(node!.id) })
    },
  }
}
