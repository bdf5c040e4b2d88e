// Follows the logs of all nodes, by polling their hubs. Each node keeps its last lines, and each follower its position.
//
// Invariants:
// - A follower that is slow holds no memory: it skips lines, and is told so.
// - The lines of one poll are ordered by their nodes' clocks.
import { setTimeout as sleep } from 'node:timers/promises'
import type { MemberWire } from '../../runtime/hub/inspection.ts'
import type { LogLine, LogOptions } from '../api.ts'
import type { Cluster } from '../questions/cluster.ts'
import type { LogLineWire } from '../probe/event-log.ts'

const POLL_INTERVAL_MS = 250
const MAX_RECENT_LINES = 200

/** `attach` makes all threads record their events. `showsData`: whether lines may have the data of `ctx.log`. */
export async function* followLogs(
  cluster: Cluster,
  attach: () => Promise<unknown>,
  showsData: boolean,
  { follow = true, signal }: LogOptions,
): AsyncGenerator<LogLine, void, undefined> {
  const positions = new Map<string, number>()
  const silent = new Set<string>()
  const isAborted = (): boolean => signal?.aborted === true

  async function poll(member: MemberWire): Promise<LogLine[]> {
    const { id, node } = member
    const after = positions.get(id)
    const answer = await cluster.tryNode(member, 'log', { after: after ?? 0 })
    if (!('value' in answer)) {
      const isNew = !silent.has(id)
      silent.add(id)
      return isNew ? [gap(node, `the lines of this node are missing: ${answer.message}`)] : []
    }
    const { lines, next } = answer.value
    silent.delete(id)
    positions.set(id, next)
    const skipped = after === undefined ? 0 : next - after - lines.length
    const shown = (lines as LogLineWire[]).map(({ data, detail, ...line }) => {
      return { ...line, node, detail: detail ?? (showsData ? data : null) }
    })
    return skipped > 0 ? [gap(node, `${skipped} lines were left out, as they came too fast`), ...shown] : shown
  }

  await attach()
  for (let limit = MAX_RECENT_LINES; !isAborted(); limit = Infinity) {
    const lines = (await Promise.all((await cluster.living()).map(poll))).flat()
    for (const line of lines.toSorted((a, b) => a.at - b.at).slice(-limit)) if (!isAborted()) yield line
    if (!follow) return
    await sleep(POLL_INTERVAL_MS, undefined, signal && { signal }).catch(() => {}) // aborted
    if (!isAborted()) attach().catch(() => {}) // the next poll fails too
  }
}

function gap(node: string, text: string): LogLine {
  return { at: Date.now(), node, kind: 'gap', level: 'warn', actor: null, handler: null, text, detail: null }
}
