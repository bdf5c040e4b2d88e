// Finds out from shared memory which threads of this process are blocked, and in which handler. It needs no help from
// those threads, and unlike the watchdog it tells of the main thread while that is blocked.
//
// Invariants:
// - A thread is blocked if it was woken, and has not beaten for BLOCKED_AFTER_MS in which it could have run.
// - Nothing runs between two surveys. So a duration counts from the survey that first missed the heartbeat.
import { setTimeout as sleep } from 'node:timers/promises'
import type { ProtocolData } from '../../core/behaviors/protocol.ts'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import { readPublishedTurn } from '../../core/turns/current-turn.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { ThreadHeartbeat } from '../lanes/heartbeat.ts'
import { SharedMemory } from '../lanes/shared-memory.ts'
import type { ThreadTable } from '../lanes/thread-table.ts'
import type { SharedSystem } from '../threads/shared-system.ts'
import { QueueTime } from '../watchdog/queue-time.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'
import { backoffMs } from '../../client/backoff.ts'

export const BLOCKED_AFTER_MS = 500
/** How long a survey waits for heartbeats. A thread that has had no processor in that time counts as healthy. */
const MAX_WAIT_MS = 700
const MAX_POLL_INTERVAL_MS = 50

export interface SurveyedThread {
  /** The logical thread, and the id of its present incarnation. */
  readonly thread: number
  readonly id: number
  /** Node's id of the thread's worker. */
  readonly worker?: number
  readonly heap: number
  readonly actors: number
  readonly blocked: { readonly ms: number; readonly actor: string | null; readonly handler: string | null } | null
}
/** A thread's last heartbeat, when it was woken after that, and how long it had waited for a processor by then. */
interface Silence {
  readonly beats: number
  readonly since: number
  queuedMs: number | undefined
}

export class ThreadSurvey {
  readonly #shared: SharedSystem
  readonly #table: ThreadTable
  readonly #queueTime = new QueueTime()
  readonly #silences = new Map<number, Silence>()

  /** The system must have shared memory: several threads, or a hub. */
  constructor(shared: SharedSystem) {
    this.#shared = shared
    this.#table = new SharedMemory(shared.memory!).threadTable
  }

  /** The ids of the threads that run. Those that are lost, or still start, are left out. */
  get running(): number[] {
    const table = this.#table
    const ids = Array.from({ length: this.#shared.threads }, (_, thread) => table.current(thread))
    return ids.filter(id => table.entered(id) && !table.gone(id))
  }
  /** Surveys the threads that run. */
  async take(): Promise<SurveyedThread[]> {
    const table = this.#table
    const ids = Array.from({ length: this.#shared.threads }, (_, thread) => table.current(thread))
    const all = await Promise.all(ids.map((id, thread) => this.#survey(thread, id)))
    for (const id of this.#silences.keys()) if (!ids.includes(id)) this.#silences.delete(id)
    return all.filter(one => one !== undefined)
  }

  isGone(id: number): boolean {
    return this.#table.gone(id)
  }

  async #survey(thread: number, id: number): Promise<SurveyedThread | undefined> {
    const table = this.#table
    if (!table.entered(id) || table.gone(id)) return undefined
    const heartbeat = new ThreadHeartbeat(table, table.slotOf(id))
    const ms = await this.#blockedMs(id, heartbeat)
    if (table.gone(id)) return undefined
    const blocked = ms === undefined ? null : { ms: Math.round(ms), ...this.#runningTurn(heartbeat) }
    return { thread, id, worker: heartbeat.worker, heap: heartbeat.heap, actors: heartbeat.actors, blocked }
  }

  /** Wakes a thread, and waits until it beats or proves to be blocked. */
  async #blockedMs(id: number, heartbeat: ThreadHeartbeat): Promise<number | undefined> {
    const startedAt = performance.now()
    let silence = this.#silences.get(id)
    if (silence?.beats !== heartbeat.beats) {
      this.#silences.set(id, (silence = { beats: heartbeat.beats, since: startedAt, queuedMs: undefined }))
      this.#table.nudge(this.#table.slotOf(id))
      await sleep(1)
    }
    for (let polls = 0; heartbeat.beats === silence.beats; polls++) {
      const now = performance.now()
      const queuedMs = this.#queueTime.of(heartbeat.native)
      silence.queuedMs ??= queuedMs
      if (now - silence.since - (queuedMs - silence.queuedMs) >= BLOCKED_AFTER_MS) return now - silence.since
      if (now - startedAt >= MAX_WAIT_MS) break
      await sleep(backoffMs(2, polls, MAX_POLL_INTERVAL_MS))
    }
    return undefined
  }

  #runningTurn(heartbeat: ThreadHeartbeat): { actor: string | null; handler: string | null } {
    const turn = readPublishedTurn(heartbeat.turnWords, 0)
    if (turn === undefined) return { actor: null, handler: null }
    const { node, protocols, methods } = this.#shared
    const threadIds = new ThreadIds(node && { ...node, places: new RemoteThreads(node.places) })
    const { name } = JSON.parse(new SharedTable(protocols).text(turn.protocol)) as ProtocolData
    return {
      actor: `${name}#${threadIds.text(turn.home)}.${threadIds.text(turn.birth)}.${turn.serial}`,
      handler: typeof turn.method === 'number' ? new SharedTable(methods).text(turn.method) : turn.method,
    }
  }
}
