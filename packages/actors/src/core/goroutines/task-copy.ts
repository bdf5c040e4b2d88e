// Makes tasks sendable. A copy has the goroutine's address, its mailbox, and its outcome, or else a channel that the
// outcome will close.
//
// Invariants:
// - The outcome is part of that channel's status (core/channels/stream.ts). So each copy gets it, and it outlives a node.
// - Both the task's thread and the goroutine's report the outcome, as either may leave. The first report counts.
// - A copy stands for the goroutine that ran when it was made, even if `started` begins another in its place.
import type { Address } from '../actors/address.ts'
import { flush } from '../actors/gate.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Chan } from '../channels/channel.ts'
import { Channel, End, Receiver, Sender } from '../channels/ends.ts'
import type { Outcome } from '../channels/stream.ts'
import { type ActorId, SystemClosed } from '../errors.ts'
import { isAlive } from '../supervision/stop.ts'
import { statusChange } from '../turns/status.ts'
import type { Cell } from '../turns/cell.ts'
import { ownCodec } from '../values/sendable.ts'
import type { GoroutineRunner } from './runner.ts'
import { closeMailbox, newMailbox, reasonOf, Task } from './task.ts'
import { watchForCycle } from './task-cycle.ts'
import { type GoroutineThread, threadOf } from './thread.ts'
import { SupervisedTask } from './supervised-task.ts'

/** `mailbox` is missing if the goroutine has ended, or if the task stands for an earlier goroutine, whose it is not. */
type PackedTask = [goroutine: ActorRef, end: Receiver | Outcome, mailbox?: Sender | undefined]

class TaskCopy {
  readonly #core: GoroutineThread
  readonly #by: Cell | undefined
  readonly #packed: PackedTask
  #done: Promise<unknown> | undefined = undefined

  constructor(packed: PackedTask) {
    this.#core = packed[0].address.protocol.core as GoroutineThread
    this.#by = packed[0].owner as Cell | undefined
    this.#packed = packed
  }
  static pack(task: TaskCopy): PackedTask {
    const outcome = task.#outcome
    return outcome === undefined ? task.#packed : [task.#packed[0], outcome]
  }
  get #outcome(): Outcome | undefined {
    const [, end] = this.#packed
    return end instanceof Receiver ? End.chanOf(end).stream?.status.outcome : end
  }

  get id(): ActorId {
    return this.#packed[0].id
  }
  get mailbox(): Sender {
    if (this.#packed[2] !== undefined) return this.#packed[2]
    const relay = newMailbox({ core: this.#core, cell: this.#by })
    if (this.#outcome === undefined) this.#core.calls.followGoroutine(this.#packed[0].address, relay)
    else closeMailbox(relay)
    return (this.#packed[2] = relay.sender)
  }
  get done(): Promise<unknown> {
    flush(this.#by)
    if (this.#done === undefined) {
      this.#done = this.#core.noted(this.#awaitEnd(), `the end of ${this.id}`)
      this.#done.catch(() => {}) // The caller may attach its handler later.
    }
    return (this.#done = watchForCycle(this.#by, 'task.done', this.#done, () => [this.#packed[0].address]))
  }
  async #awaitEnd(): Promise<unknown> {
    const core = this.#core
    const [{ address }, end] = this.#packed
    if (end instanceof Receiver && this.#outcome === undefined) {
      void reportLoss(End.chanOf(end), address)
      await End.chanOf(end).receive(undefined)
    }
    if (this.#by !== undefined) await core.calls.afterMessagesFrom(address.home, this.#by)
    const outcome = core.copyFor(this.#outcome, this.#by) as Outcome
    if ('error' in outcome) throw outcome.error
    return outcome.value
  }
  stop(): Promise<void> {
    return watchForCycle(this.#by, 'task.stop()', this.#stop(), () => [this.#packed[0].address])
  }
  async #stop(): Promise<void> {
    this.#core.turnTracker?.running?.stops(this.id)
    if (this.#outcome === undefined) await this.#core.stop(this.#packed[0].address, false, this.#by)
  }
}

/** For each running task that has been packed: its goroutine at that time, and the channel that its outcome will close. */
const endChannels = new WeakMap<Task, { readonly address: Address; readonly chan: Chan }>()

function packTask(task: Task): PackedTask {
  const { core, address, mailbox, ended, outcome } = Task.partsOf(task)
  const goroutine = new ActorRef(address, undefined)
  if (outcome !== undefined) return [goroutine, toSendableOutcome(core, outcome)]
  if (endChannels.get(task)?.address !== address) {
    const chan = core.channels.make()
    endChannels.set(task, { address, chan })
    // A value is being encoded, so no call can be sent now.
    core.later(0, () => {
      core.calls.followGoroutine(address, new Sender(chan, undefined))
      reportEnd(chan, ended)
    })
  }
  return [goroutine, new Receiver(endChannels.get(task)!.chan, undefined), mailbox]
}

/** Reports the loss of the goroutine's thread, in case the thread of its task is gone too. */
async function reportLoss(chan: Chan, address: Address): Promise<void> {
  const core = chan.core as GoroutineThread
  await core.calls.awaitGoroutineEnd(address, 'await')
  if (!core.peers.hasLost(address.home)) return
  const about = { actor: address.id, method: 'body', ran: 'unknown' as const }
  report(chan, { error: core.nodes.lossOf(address.home, what => `${address.id}: ${what}`, about) })
}
function reportEnd(chan: Chan, ended: Promise<unknown>): void {
  void ended.then(
    value => report(chan, { value: chan.core.copyFor(value, undefined) }),
    // The goroutine may outlive this system, and its own thread reports that.
    (error: unknown) => error instanceof SystemClosed || report(chan, { error }),
  )
}
function report(chan: Chan, outcome: Outcome): void {
  const core = chan.core as GoroutineThread
  if (core.channels.closed === undefined) chan.ensureStream().report({ outcome: toSendableOutcome(core, outcome) })
}
function toSendableOutcome({ failures }: GoroutineThread, outcome: Outcome): Outcome {
  return 'error' in outcome ? { error: failures.portable(outcome.error) } : outcome
}

/**
 * Serves the copies of a task on the thread of its goroutine. Reports the outcome through a sender, or passes the values
 * of a channel on to the mailbox. A goroutine that has ended has given its outcome to the task.
 */
export function followGoroutine(cell: Cell | undefined, end: unknown): void {
  const runner = cell?.extra?.run as GoroutineRunner | undefined
  if (end instanceof Channel) return void relay(end, runner)
  if (runner === undefined || !(end instanceof Sender)) return
  const ended = runner.ended.catch((error: unknown) => Promise.reject(reasonOf(threadOf(cell!), cell!.address, error)))
  reportEnd(End.chanOf(end), ended)
  void Promise.allSettled([ended]).then(() => runner.mailbox && closeMailbox(runner.mailbox))
}
async function relay(from: Channel, runner: GoroutineRunner | undefined): Promise<void> {
  void Promise.allSettled([runner?.ended]).then(() => closeMailbox(from))
  if (runner === undefined) return
  while (runner.mailbox === undefined && isAlive(runner.cell)) await statusChange(runner.cell)
  try {
    for await (const value of from) await runner.mailbox?.send(value)
    if (runner.mailbox !== undefined) closeMailbox(runner.mailbox)
  } catch {
    // The goroutine has ended, and its mailbox with it.
  }
}

const sendable = ownCodec('troupe task', (...[ref, end, mailbox, name]: [...PackedTask, name?: string | undefined]) =>
  name === undefined ? new TaskCopy([ref, end, mailbox]) : new SupervisedTask(ref, name, { mailbox }),
)
sendable(SupervisedTask, task => SupervisedTask.pack(task))
sendable(Task, packTask)
sendable(TaskCopy, task => TaskCopy.pack(task))
