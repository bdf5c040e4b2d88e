// Compares the members of a cluster with the processes that renew a row in its store, and reports those that are only one
// of the two. README.md, "Copies and namesakes", has the reasons.
//
// Invariant: a row counts only while its beat grows, so a process that has ended or is paused causes no report.
import { askNodes, findNodeOnCopy, describeCopy, type ListBeats, type NodeThread, pause } from './same-store.ts'

/** Longer than a process renews its row after it has left its cluster. */
const AUDIT_PAUSE_MS = 5_000

/** Resolves with a description of what is wrong, if anything is. `self` is the id of this process's row. */
export async function auditCluster(
  thread: NodeThread,
  listBeats: ListBeats,
  self: string,
): Promise<string | undefined> {
  await pause(thread, AUDIT_PAUSE_MS)
  const rows = await listBeats()
  const members = await askNodes(thread, false, 'all')
  const onCopy = await findNodeOnCopy(thread, listBeats, members)
  if (onCopy !== undefined) return describeCopy(onCopy)
  const named = members.flatMap(({ renewal }) => renewal?.id ?? [])
  // A node that has not answered, or has no confirmed row yet, names none.
  const unnamed = thread.nodes.others.length - named.length
  const foreign = (rows ?? []).filter(({ id }) => id !== self && !named.includes(id))
  if (foreign.length <= unnamed) return undefined
  await pause(thread, AUDIT_PAUSE_MS)
  const earlier = (await listBeats())!.filter(({ id }) => foreign.some(row => row.id === id))
  await pause(thread, AUDIT_PAUSE_MS)
  const alive = (await listBeats())!.filter(({ id, beat }) => earlier.some(row => row.id === id && row.beat < beat))
  if (alive.length <= unnamed) return undefined
  return "another cluster of the same name uses this store, so both may read old state and repeat steps. Join their nodes into one cluster, as node: 'auto' does, or give each cluster its own name in node.cluster"
}
