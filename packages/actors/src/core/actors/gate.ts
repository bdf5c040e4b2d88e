// Decides whether an actor's outgoing message must be held back. Five things can hold it:
// - Recorder: a host runs the actor's turns and performs their effects. Nothing is sent, and a turn cannot wait.
// - Outbox: the turn ends with a checkpoint, which must be written first.
// - Transaction: the actor is persistent, and its turn must be stored first. An ask does not flush this outbox.
// - Fence: the actor has just moved here, and its earlier messages to the same target must arrive first.
// - Nested ask: its handler may still pipe it, which changes the deadline in its frame (core/turns/work/background.ts).
//
// Invariant: no message overtakes an earlier one of the same actor, except that the asks of a persistent actor overtake
// the tells of their own turn. `extra.holds` lets other actors skip these checks.
import type { Address } from './address.ts'
import { TroupeError } from '../errors.ts'
import type { AskAnswer, FrameHolder, LiveActor, SenderFenceView, ActorOutbox } from './live-actor.ts'
import type { ActorThread } from './thread.ts'

/**
 * Returns the queue in which a message of `owner` must wait, or undefined if it may leave now. It first sends the held
 * messages that this one would overtake. A forwarded message counts as a tell, and a nested ask passes its own holder.
 */
export function queueFor(
  thread: { readonly heldAsks: readonly unknown[]; sendHeldAsks(sender: LiveActor | undefined): void },
  message: 'tell' | 'ask' | FrameHolder,
  owner: LiveActor | undefined,
  to: Address,
): ActorOutbox | FrameHolder | undefined {
  const extra = owner?.extra
  const isAsk = message !== 'tell'
  if (isAsk) extra?.checkpoint?.outbox?.release() // the turn may await the reply, and would never reach its checkpoint
  // An outbox passes its messages on to the fence.
  const queue = (extra && !isAsk ? outboxOf(owner) : undefined) ?? (extra?.senderFence && fenceTo(owner, to))
  if (isAsk && queue === undefined) {
    // Only asks for other threads are held, so a local one overtakes none.
    if (to.cell !== undefined || (owner !== undefined && localReceiver(owner, to) !== undefined)) return undefined
    if (message !== 'ask') return message
  }
  if (thread.heldAsks.length > 0) thread.sendHeldAsks(owner)
  return queue
}

/** Returns the actor's outbox if its outgoing messages must wait for a checkpoint or a commit now. */
function outboxOf(owner: LiveActor | undefined): ActorOutbox | undefined {
  const outbox = owner?.extra?.checkpoint?.outbox ?? owner?.extra?.transactions?.outbox
  return outbox?.open === true ? outbox : undefined
}
/**
 * If `owner` has just moved and its earlier messages to `to` are still in transit, returns the buffer in which its new
 * messages must wait. Otherwise returns undefined.
 */
export function fenceTo(owner: LiveActor | undefined, to: Address): SenderFenceView | undefined {
  const fence = owner?.extra?.senderFence
  return fence?.holds(to) === true && owner!.address !== to ? fence : undefined
}
/** Makes a call behind the messages that `owner` has sent to `to`, which may be held or in transit if it has just moved. */
export function afterEarlierMessages(
  owner: LiveActor | undefined,
  to: Address,
  call: () => Promise<void>,
): Promise<void> {
  const fence = fenceTo(owner, to)
  if (fence === undefined) return call()
  return owner!.core.noted(new Promise(done => fence.after(to, () => done(call()))), `its messages to ${to.id}`)
}
/**
 * Returns the actor at `to` if a message of `owner` may go straight into its mailbox here. One to itself always may, even
 * just after a move, as its earlier ones have moved with the mailbox. So no reaction to a turn overtakes them.
 */
export function localReceiver(owner: LiveActor | undefined, to: Address): LiveActor | undefined {
  return to.cell ?? (owner?.address === to && !owner.isLeaving ? owner : undefined)
}

/**
 * Runs an actor's outgoing effect now, or after the checkpoint of its turn. `bytes` counts against the outbox limit.
 */
export function send(owner: LiveActor | undefined, bytes: number, run: () => void): void {
  const outbox = outboxOf(owner)
  if (outbox === undefined) run()
  else outbox.add(bytes, run)
}
/**
 * Sends a deferred reply to the ask [thread, number]. It is held back if the replying actor `owner` is replicated or
 * awaits a checkpoint. Thread -1 means that no asker waits. Throws NotSendable.
 */
export function reply(owner: LiveActor | undefined, core: ActorThread, to: [number, number], answer: AskAnswer): void {
  const [thread, number] = to
  const recorder = owner?.extra?.recorded
  if (recorder !== undefined) return recorder.reply(thread, number, answer)
  if (thread < 0) return
  const outbox = outboxOf(owner)
  if (outbox !== undefined) return holdReply(outbox, core, to, answer)
  if ('error' in answer) core.failTo(thread, number, answer.error)
  else core.replyTo(thread, number, answer.value)
}
function holdReply(outbox: ActorOutbox, core: ActorThread, to: [number, number], answer: AskAnswer): void {
  // The ask's own turn may be stored, even if the turn that replies is not.
  const drop = ({ code, message, actor }: TroupeError): void =>
    core.failTo(...to, new TroupeError(code, message, { actor, ran: 'unknown' }))
  if ('error' in answer) return outbox.add(0, () => core.failTo(...to, answer.error), drop)
  const copy = core.copyFor(answer.value, core, 'the late reply')
  outbox.add(core.copied.bytes, () => core.replyTo(...to, copy), drop)
}
/** Sends the contents of the actor's outbox now, before an operation that cannot wait for the checkpoint. */
export function flush(owner: LiveActor | undefined): void {
  refuseToWait(owner, 'stop or ready')
  owner?.core.sendHeldAsks(owner)
  owner?.extra?.checkpoint?.outbox?.release()
}
/** Throws if a replicated actor tries to wait in a turn, since each replica could get a different answer. */
export function refuseToWait(owner: LiveActor | undefined, call: string): void {
  const recorder = owner?.extra?.recorded
  if (recorder === undefined) return
  throw recorder.refused(call, 'each replica could get another answer; use tell, and let the answer come as a message')
}
