// Pauses the tells between durable groups during a backup, so that the saved groups form a consistent cut. The backup
// sends pause, renew and resume to each node, which forwards them to its running and starting replicas.
//
// A paused replica sends no new tell to a group, and keeps the delivered ones. All groups are saved after the last node
// has paused and before the first resumes. So a tell that a saved receiver has applied predates the pause, and its
// cause is in the saved sender. A tell that a saved sender has dropped was delivered before the pause, and is in the
// saved receiver. After a restore, senders resend all other tells, and receivers drop duplicates.
import { ActorStopped, after, type Context, type Ref, select, settled } from '@troupe/actors'
import { clock } from '@troupe/actors/internal'

type By = Pick<Context, 'lookup'>
/**
 * The request that a backup sends to each node, to pause or resume the tells between durable groups.
 *
 * Invariants:
 * - Followers pause too, so a leader change does not end the pause.
 * - A pause that is not renewed expires, as its backup may have been killed.
 * - A node confirms a pause only if it was never interrupted.
 */
export interface PauseRequest {
  /** The backup's id, which distinguishes concurrent backups. */
  readonly backup: string
  readonly step: 'pause' | 'renew' | 'resume'
}
/**
 * A node's request that a replica hold back its tells to other groups for `pauseMs`, during a backup; 0 ends the pause.
 * It is sent as the argument of `status`.
 */
export interface ReplicaPause {
  readonly pauseMs: number
}
/** By backup id: until when that backup has paused this node's tells between groups, in ms by `clock`. */
export type Pauses = Map<string, number>

/**
 * A backup pauses the tells between replicated actors. The pause expires this long after its last renewal, in case the
 * backup was killed.
 */
const PAUSE_LEASE_MS = 30_000
/** How often a running backup renews its pause of the tells between groups. */
const RENEW_EVERY_MS = 10_000

// ── on each node ────────────────────────────────────────────────────────────────────────────────────────────────

export function remainingPauseMs(by: By, pauses: Pauses): number {
  const now = clock(by)
  for (const [backup, until] of pauses) if (until <= now) pauses.delete(backup)
  return Math.max(now, ...pauses.values()) - now
}
/**
 * Forwards a backup's request to pause outgoing tells to the node's durable replicas. Returns true if all have been
 * paused without interruption.
 */
export async function applyPause(
  by: By,
  pauses: Pauses,
  replicas: readonly object[],
  { backup, step }: PauseRequest,
): Promise<boolean> {
  const until = step === 'pause' ? Infinity : (pauses.get(backup) ?? -Infinity)
  const isUnbroken = clock(by) < until
  if (step === 'resume') pauses.delete(backup)
  else pauses.set(backup, clock(by) + PAUSE_LEASE_MS)
  const pauseMs = remainingPauseMs(by, pauses)
  const confirmed = await Promise.all(replicas.map(replica => pauseReplica(replica, { pauseMs })))
  return step === 'resume' ? isUnbroken : clock(by) < until && !confirmed.includes(false)
}
async function pauseReplica(replica: object, request: ReplicaPause): Promise<boolean> {
  const ref = (replica as Ref<{ status(request: ReplicaPause): unknown }>).with({ deadline: RENEW_EVERY_MS })
  try {
    return (await ref.ask.status(request)) === true
  } catch (error) {
    return error instanceof ActorStopped
  }
}

// ── for the backup ──────────────────────────────────────────────────────────────────────────────────────────────

/**
 * Runs `save` while `nodes` hold back the tells between replicated actors, and returns the nodes that did not confirm
 * this pause. `send` returns a node's confirmation, and must not reject.
 */
export async function whilePaused(
  nodes: readonly string[],
  send: (node: string, step: PauseRequest['step']) => Promise<boolean>,
  save: () => Promise<void>,
): Promise<Set<string>> {
  const unconfirmed = new Set<string>()
  const sendAll = async (step: PauseRequest['step']): Promise<void> => {
    const answers = await Promise.all(nodes.map(node => send(node, step)))
    for (const [at, node] of nodes.entries()) if (!answers[at]) unconfirmed.add(node)
  }
  await sendAll('pause')
  const saving = save()
  const ended = Promise.allSettled([saving])
  try {
    while ((await select({ ended: settled(ended), renew: after(RENEW_EVERY_MS) })).case === 'renew')
      await sendAll('renew')
  } finally {
    await ended
    await sendAll('resume')
  }
  await saving
  return unconfirmed
}
