// The view of who waits for what: merges the threads' rows, and numbers the channels that those name.
//
// Invariant: a channel's number holds within one view. Its waiters are counted on all threads that have answered.
import type { SharedSystem } from '../../runtime/threads/shared-system.ts'
import { Cluster } from '../questions/cluster.ts'
import {
  describeChannel,
  describeWaiter,
  describeWaitsFor,
  MAX_CHANNELS_OF_ROW,
  plural,
  threadName,
} from '../format.ts'
import { DEFAULT_LIMIT } from '../inputs.ts'
import { byWait } from '../probe/waits.ts'
import type { ListQuery, Views } from '../views.ts'

type WaitsView = Omit<Views['waits']['result'], 'at'>

export async function waitsView(
  cluster: Cluster,
  { search = '', limit = DEFAULT_LIMIT }: ListQuery,
): Promise<WaitsView> {
  const { answers, unanswered } = await cluster.askAll('waits', { search, limit })
  const rows = answers.flatMap(({ value, ...place }) => value.waits.map(row => ({ ...row, ...place })))
  const equal = Map.groupBy(rows, ({ behavior, handler, waitsFor }) => JSON.stringify([behavior, handler, waitsFor]))
  const merged = Array.from(equal.values(), parts => ({
    ...parts.toSorted(byWait)[0]!,
    count: sum(parts, 'count'),
    channels: [...new Set(parts.flatMap(part => part.channels))].slice(0, MAX_CHANNELS_OF_ROW),
  }))
  const shown = merged.toSorted(byWait).slice(0, limit)
  const ids = [...new Set(shown.flatMap(row => row.channels))].toSorted()
  const reports = Map.groupBy(
    answers.flatMap(({ value }) => value.channels),
    ({ id }) => id,
  )
  return {
    total: sum(
      answers.map(({ value }) => value),
      'total',
    ),
    waits: shown.map(row => ({
      ...row,
      channels: row.channels.map(id => ids.indexOf(id) + 1).toSorted((a, b) => a - b),
    })),
    channels: ids.map((id, at) => {
      const parts = reports.get(id)!
      const length = parts.find(part => part.length !== null)?.length ?? null
      const [senders, receivers] = [sum(parts, 'senders'), sum(parts, 'receivers')]
      return { channel: at + 1, capacity: parts[0]!.capacity, length, senders, receivers }
    }),
    unanswered,
  }
}

/** Returns the view of a process as lines of text, for the report of a deadlock. */
export async function describeWaitsOf(shared: SharedSystem): Promise<string[]> {
  const cluster = new Cluster(shared)
  const { waits, channels, total } = await waitsView(cluster, {}).finally(() => cluster.close())
  const rest = total - sum(waits, 'count')
  return [
    ...waits.map(row => {
      const who = row.count > 1 ? `${row.count} × ${describeWaiter(row)}` : describeWaiter(row)
      const where = row.count > 1 || row.behavior === null ? '' : ` (${threadName(row.thread)})`
      return `${who}${where} for ${describeWaitsFor(row)}`
    }),
    ...(rest > 0 ? [`and ${plural(rest, 'other')}`] : []),
    ...channels.map(describeChannel),
  ]
}

function sum<K extends string>(all: readonly Readonly<Record<K, number>>[], field: K): number {
  return all.reduce((total, one) => total + one[field], 0)
}
