// Sends `shared` and `moved` bytes to another node, in each way that encodes them differently.
//
// Invariant: the last release loads this file too, so only `sendBytes` uses what that release lacks.
import * as troupe from '@troupe/actors'
import { behavior, node, type Receiver, type System } from '@troupe/actors'

export const holder = behavior(import.meta, {
  name: 'mixed.holder',
  state: (bytes: Uint16Array) => ({ bytes }),
  handlers: {
    held: ctx => ctx.state.bytes,
    echo: (_ctx, bytes: Uint16Array) => bytes,
    receive: async (_ctx, from: Receiver<Uint16Array>) => (await from.receive()).value!,
  },
})

/** Returns for each way whether the bytes have come back unchanged from the node `to`. */
export async function sendBytes(
  system: System,
  to: string,
  wrapper: 'shared' | 'moved',
  length: number,
): Promise<Record<string, boolean>> {
  const original = Uint16Array.from({ length }, (_, index) => index)
  const wrapped = (): Uint16Array =>
    wrapper === 'shared' ? troupe.shared(original.slice()) : troupe.moved(original.slice())
  const isIntact = (bytes: Uint16Array): boolean =>
    bytes instanceof Uint16Array && Buffer.from(bytes.buffer).equals(Buffer.from(original.buffer))

  const remote = await system.spawn(holder, wrapped(), { on: node(to) })
  const mover = await system.spawn(holder, wrapped())
  const [, duringMove] = await Promise.all([mover.move(node(to)), mover.ask.echo(wrapped())])
  const { sender, receiver } = system.channel<Uint16Array>()
  const [, received] = await Promise.all([sender.send(wrapped()), remote.ask.receive(receiver)])
  return {
    init: isIntact(await remote.ask.held()),
    ask: isIntact(await remote.ask.echo(wrapped())),
    state: isIntact(await mover.ask.held()),
    duringMove: isIntact(duringMove),
    channel: isIntact(received),
  }
}
