// The processes and locks of the store in memory (process-tables.ts).
import type { MemoryTables } from './memory-tables.ts'
import { idOf } from './names.ts'
import {
  type Beat,
  type LockAnswer,
  type LockBatch,
  lockMs,
  type LockPlace,
  PROCESS_RETENTION_MS,
  type ProcessTables,
  type Renewal,
  type Renewed,
  standingIn,
} from './process-tables.ts'

export class MemoryProcesses implements ProcessTables {
  readonly #tables: () => MemoryTables
  readonly #rows = new Map<string, Renewal & { readonly firstBeat: number }>()
  /** By key, and then by process and thread, in the order of arrival. */
  readonly #queues = new Map<string, Map<string, LockPlace & { readonly expires: number }>>()

  constructor(tables: () => MemoryTables) {
    this.#tables = tables
  }

  async renew(renewal: Renewal): Promise<Renewed> {
    const { now, remove } = renewal
    const known = this.#rows.get(renewal.id)
    const firstBeat = known?.firstBeat ?? renewal.beat
    if (renewal.beat > (known?.beat ?? 0)) this.#rows.set(renewal.id, { ...renewal, firstBeat })
    for (const row of this.#rows.values()) {
      const isOld = known === undefined && row.now < now - PROCESS_RETENTION_MS
      if (isOld || remove.some(({ id, beat }) => id === row.id && beat === row.beat)) this.#remove(row.id)
    }
    const others = [...this.#rows.values()]
      .filter(({ cluster }) => cluster !== renewal.cluster)
      .map(({ id, pid, beat, isAlone, now: seen }) => ({ id, pid, beat, isAlone, ageMs: now - seen }))
    return { firstBeat, others }
  }

  async beats(cluster: string): Promise<Beat[]> {
    return [...this.#rows.values()].filter(row => row.cluster === cluster).map(({ id, beat }) => ({ id, beat }))
  }

  async lock(batch: LockBatch): Promise<LockAnswer[]> {
    const { thread, now, evicts, requests } = batch
    const tables = this.#tables()
    const sender = `${batch.process} ${thread}`
    return requests.map(request => {
      const id = idOf(request)
      const isPinned = request.action === 'pin'
      const queue = this.#queues.set(id, new Map(this.#queues.get(id))).get(id)!
      if (request.action === 'unlock') queue.delete(sender)
      else queue.set(sender, { process: batch.process, thread, isPinned, expires: now + lockMs(request) })
      for (const [other, { expires }] of queue) if (evicts && expires < now) queue.delete(other)
      const ready = [...tables.readyMessages(request, 'tell', now), ...tables.readyMessages(request, 'reminder', now)]
      const epoch = tables.keys.get(id)?.actor?.epoch ?? 0
      return { ...standingIn([...queue.values()], batch), epoch, hasMessages: isPinned && ready.length > 0 }
    })
  }

  #remove(id: string): void {
    this.#rows.delete(id)
    for (const queue of this.#queues.values())
      for (const [sender, place] of queue) if (place.process === id) queue.delete(sender)
  }
}
