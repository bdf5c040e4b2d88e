// Pauses the tells between durable groups while a backup saves them, so that the saved groups fit together.
// The backup tells each node to pause, renew and resume. A node tells each replica that runs there, or starts meanwhile.
//
// A paused replica sends no new tell to a group, and forgets none that has arrived. All groups are saved after the last
// node has paused, and before the first one resumes. So a tell that a saved receiver has had was made before the pause,
// and its cause is in the saved sender. A tell that a saved sender has forgotten had arrived before the pause, and is in
// the saved receiver. After a restore the senders repeat all others, and the receivers drop those that they have had.
//
// Invariants: followers pause too, so a new leader changes nothing. A pause that is not renewed ends, as its backup may
// have been killed. A node confirms a pause only if it has had no gap.
import { ActorStopped, after, type Context, type Ref, select, settled } from '@troupe/actors'
import { clock } from '@troupe/actors/hosting'

type By = Pick<Context, 'lookup'>
/** What a node gets from a backup. */
export interface PauseRequest {
  /** Tells backups apart that run at the same time. */
  readonly backup: string
  readonly step: 'pause' | 'renew' | 'resume'
}
/** What a replica gets from its node, as the argument of `status`. 0 ends the pause. */
export interface PauseFor {
  readonly pauseMs: number
}
/** For each backup: until when it has paused this node, by `clock`. */
export type Pauses = Map<string, number>

const [PAUSE_LEASE_MS, RENEW_EVERY_MS] = [30_000, 10_000]

// ── on each node ────────────────────────────────────────────────────────────────────────────────────────────────

export function remainingPauseMs(by: By, pauses: Pauses): number {
  const now = clock(by)
  for (const [backup, until] of pauses) if (until <= now) pauses.delete(backup)
  return Math.max(now, ...pauses.values()) - now
}
/** Passes the request on to the node's durable replicas. Gives whether they have all been paused without a gap. */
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
async function pauseReplica(replica: object, request: PauseFor): Promise<boolean> {
  const patient = (replica as Ref<{ status(request: PauseFor): unknown }>).with({ deadline: RENEW_EVERY_MS })
  try {
    return (await patient.ask.status(request)) === true
  } catch (error) {
    return error instanceof ActorStopped
  }
}

// ── for the backup ──────────────────────────────────────────────────────────────────────────────────────────────

/**
 * Runs `save` while these nodes are paused. `send` gives a node's answer, and never rejects. Gives the nodes that have
 * not confirmed the pause.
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
