// Copies a running group's state from its leader to a backup: `copyState` runs in the replica, and `fetchCopy` in the
// backup. A large copy for another node is pulled in pieces (driver/pieces.ts).
import type { AnyRef, Later, Ref, System } from '@troupe/actors'
import { environmentOf, type Sealed } from '@troupe/actors/hosting'
import { unsealReceived } from '@troupe/actors/internal'
import type { Snapshot } from '../log/state-machine.ts'
import type { Stored } from '../log/storage.ts'
import { Assembly, type Piece, type PieceRequest } from './driver/pieces.ts'
import { bytesOf, LARGE_BYTES } from './driver/sizes.ts'
import type { ReplicaContext } from './replica-actor.ts'
import type { ReplicaDriver } from './replica-driver.ts'
import type { ReplicaSpec } from './replica-spec.ts'
import { type WakeNote, wakeNoteOf } from './storage/wake-notes.ts'

/** A backup's request for a group's state. `to` is the backup's node, or undefined outside a cluster. */
export interface CopyRequest {
  readonly to: string | undefined
}
/** The backup of a group whose state cannot be stored or has diverged: its log. `seat` is the replica's spec. */
export interface CopiedLog {
  readonly seat: ReplicaSpec
  readonly log: Stored<Sealed>
  readonly voters: readonly string[]
}
export interface CopiedSnapshot {
  readonly seat: ReplicaSpec
  readonly snapshot: Snapshot
  /** When a keyed actor's replica that is restored from this snapshot must start. */
  readonly wake?: WakeNote | undefined
}
type Copy = CopiedSnapshot | CopiedLog
/** A copy, or the id of its pieces. Undefined if the replica does not lead. */
type CopyReply = Copy | string | undefined

/** Replies with a copy of the state that includes every acknowledged call. */
export function copyState(ctx: ReplicaContext, { to }: CopyRequest): Later<CopyReply> {
  const [spec, driver] = [ctx.state.spec, ctx.state.driver!]
  const reply = ctx.later<CopyReply>()
  driver.copy((log, refusal) => {
    if (log === undefined) return reply.resolve(undefined)
    const { snapshot, votes } = log
    const linkBytes = to === environmentOf(ctx).node ? 0 : bytesOf(log)
    const send = (copy: Copy): void =>
      reply.resolve(linkBytes > LARGE_BYTES ? driver.transfers.source.offer(copy) : copy)
    if (refusal === undefined && snapshot !== undefined && votes.length === 0)
      send({
        seat: spec,
        snapshot: { ...snapshot, state: driver.machine.forBackup(snapshot.state as Sealed) },
        wake: wakeNoteAt(snapshot, spec, driver, ctx.now()),
      })
    else send({ seat: spec, log, voters: driver.replica.status.voters })
  })
  return reply
}

/** Fetches a copy from a replica. Returns undefined if the replica does not lead, or restarts meanwhile. */
export async function fetchCopy(
  by: Pick<System, 'lookup'>,
  replica: AnyRef,
  onPiece: () => void,
): Promise<Copy | undefined> {
  const { ask, tell } = replica as unknown as Ref<{ status(request: CopyRequest | PieceRequest): unknown }>
  const reply = (await ask.status({ to: environmentOf(by).node })) as CopyReply
  if (typeof reply !== 'string') return reply
  const assembly = new Assembly(reply)
  for (let requests = [assembly.next]; assembly.result === undefined;) {
    const pieces = (await Promise.all(requests.map(request => ask.status(request)))) as (Piece | undefined)[]
    if (!pieces.every(piece => piece !== undefined)) return undefined
    requests = pieces.flatMap(piece => assembly.add(piece) ?? [])
    onPiece()
  }
  tell.status(assembly.next) // releases the replica's copy
  return unsealReceived(by, assembly.result) as Copy
}

/**
 * Returns when a keyed actor's replica must next start, to be stored with this snapshot. Undefined if the replica has
 * advanced since, as another snapshot will follow.
 */
export function wakeNoteAt(
  { slot }: Snapshot,
  spec: ReplicaSpec,
  driver: ReplicaDriver,
  now: number,
): WakeNote | undefined {
  const { status } = driver.replica
  if (slot !== status.decided) return undefined
  return wakeNoteOf(spec, driver.machine, status, now - driver.logTime)
}
