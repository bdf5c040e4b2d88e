// Decides whether an actor's outgoing message must be held back. Three things can hold it:
// - Recorder: a host runs the actor's turns and performs their effects. Nothing is sent, and a turn cannot wait.
// - Outbox: the turn ends with a checkpoint, which must be written first.
// - Fence: the actor has just moved here, and its earlier messages to the same target must arrive first.
//
// Invariant: no message overtakes an earlier one of the same actor. `extra.holds` lets other actors skip these checks.
import type { Address } from './address.ts'
import type { AskAnswer, LiveActor, SenderFenceView, ActorOutbox } from './live-actor.ts'
import type { ActorThread } from './thread.ts'

/** Returns the actor's outbox if its outgoing messages must wait for a checkpoint now. */
export function outboxOf(owner: LiveActor | undefined): ActorOutbox | undefined {
  const outbox = owner?.extra?.checkpoint?.outbox
  return outbox?.open === true ? outbox : undefined
}
/**
 * If `owner` has just moved and its earlier messages to `to` are still in transit, returns the buffer in which its new
 * messages must wait. Otherwise returns undefined.
 */
export function fenceTo(owner: LiveActor | undefined, to: Address): SenderFenceView | undefined {
  const fence = owner?.extra?.senderFence
  return fence?.holds(to) === true ? fence : undefined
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
  if ('error' in answer) return send(owner, 0, () => core.failTo(thread, number, answer.error))
  if (outboxOf(owner) === undefined) return core.replyTo(thread, number, answer.value)
  const copy = core.copyFor(answer.value, core, 'the late reply')
  send(owner, core.copied.bytes, () => core.replyTo(thread, number, copy))
}
/** Sends the contents of the actor's outbox now, before an operation that cannot wait for the checkpoint. */
export function flush(owner: LiveActor | undefined): void {
  refuseToWait(owner, 'stop or ready')
  owner?.extra?.checkpoint?.outbox?.release()
}
/** Throws if a replicated actor tries to wait in a turn, since each replica could get a different answer. */
export function refuseToWait(owner: LiveActor | undefined, call: string): void {
  const recorder = owner?.extra?.recorded
  if (recorder === undefined) return
  throw recorder.refused(call, 'each replica could get another answer; use tell, and let the answer come as a message')
}
