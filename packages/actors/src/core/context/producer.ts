// `produce`: ties a channel to the goroutine that fills it, its **producer**.
//
// Invariants:
// - The channel closes without an error only if the producer has returned, and was not stopped before.
// - The producer's thread ends the channel, so the end follows the values. The starter's thread reports a producer that
//   never began, and the channel's home one that is lost (core/channels/stream.ts).
import { checkOptionKeys } from '../behaviors/definition.ts'
import type { ChannelOptions } from '../channels/channel.ts'
import { End, Receiver, Sender } from '../channels/ends.ts'
import { InvalidCall, SystemClosed } from '../errors.ts'
import { threadOf as threadAt } from '../peers/thread-ids.ts'
import { requestStop } from '../supervision/lifecycle.ts'
import { ownCodec } from '../values/sendable.ts'
import { threadSupports } from './goroutine-adoption.ts'
import type { GoroutineRunner } from './goroutine-run.ts'
import { GoroutineCall, goroutineOf } from './goroutine.ts'
import type { SpawnOptions } from './spawn.ts'
import { reasonOf, Task } from './task.ts'
import { type ScopeOwner, threadOf } from './thread.ts'

type ProduceOptions = ChannelOptions & Pick<SpawnOptions, 'on'>
type Go = (call: GoroutineCall, options: SpawnOptions) => Task

const USAGE =
  'produce: pass a goroutine whose last parameter is a Sender, as in produce(write, prompt), or a function that calls one, as in produce(out => write(prompt, out))'

/** A hidden last argument, which tells the goroutine's thread that it runs a producer. */
class Output {
  readonly sender: Sender
  constructor(sender: Sender) {
    this.sender = sender
  }
}
ownCodec('troupe output', (sender: Sender) => new Output(sender))(Output, ({ sender }) => [sender])

/** Starts a producer with `go`, and returns the receiver of its channel. Throws as `channel` and `go` do. */
export function produce(by: ScopeOwner, what: unknown, rest: readonly unknown[], go: Go): Receiver {
  if (typeof what !== 'function') throw new InvalidCall(USAGE)
  const core = threadOf(by)
  const [args, options] = goroutineOf(what) === undefined ? [[], rest[0] ?? {}] : [rest, {}]
  checkOptionKeys('produce', options, ['capacity', 'overflow', 'on'] satisfies (keyof ProduceOptions)[])
  const { on, ...channelOptions } = options as ProduceOptions
  if (on !== undefined && !threadSupports(core, threadAt(core, on, 'produce'), 'producers'))
    throw new InvalidCall('produce: a producer needs a node with Troupe 0.7 or later; leave out on')

  const chan = core.channels.make(channelOptions)
  const [stream, sender] = [chan.ensureStream(), new Sender(chan, by.cell)]
  stream.tieToThisThread()
  const call = (what as (...args: unknown[]) => unknown)(...args, sender)
  if (!(call instanceof GoroutineCall)) throw new InvalidCall(USAGE)
  const task = go(new GoroutineCall(call.goroutine, [...call.args, new Output(sender)]), { on })
  // A producer on another node may outlive this system. But if that node is the one that closes, it may never begin.
  Task.observe(task).catch(
    (error: unknown) => (error instanceof SystemClosed && core.phase.isStopping) || stream.fail(error),
  )
  return new Receiver(chan, by.cell)
}

/** If a goroutine's arguments end with an Output, removes it, ties its channel to the goroutine, and returns true. */
export function takeOutput(runner: GoroutineRunner, args: unknown[]): boolean {
  if (!(args.at(-1) instanceof Output)) return false
  const { cell } = runner
  const stream = End.chanOf((args.pop() as Output).sender).ensureStream()
  stream.tieToThisThread()
  const stop = (): void => requestStop(cell, false)
  // Only a body that has begun can be interrupted.
  void Promise.resolve().then(() => {
    // An upgrade aborts a goroutine's signal long before it stops it, and a return in between would look complete.
    for (const signal of [stream.signal, cell.context?.lifeSignal]) {
      if (signal?.aborted === true) stop()
      else signal?.addEventListener('abort', stop)
    }
  })
  void runner.ended.then(
    () => (runner.stopped === undefined ? stream.close() : stream.fail(runner.stopped)),
    (error: unknown) => stream.fail(reasonOf(threadOf(cell), cell.address, error)),
  )
  return true
}
