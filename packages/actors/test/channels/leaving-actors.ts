// Actors that keep ends of channels in their state, for the search in leaving.simulation.test.ts.
import { after, behavior, type Channel, type Receiver, type Ref, select, type Sender } from '@troupe/actors'

/** A value names its sender and its number. Some values carry the end of another channel, which takes the receipt. */
export interface Item {
  readonly from: number
  readonly number: number
  readonly receipts?: Sender<string>
}
export type How = 'wait' | 'select' | 'try'
const SELECT_MS = 3

export async function sendOnce(to: Sender<Item>, item: Item, how: How): Promise<boolean> {
  if (how === 'try') return to.trySend(item)
  if (how === 'select') return (await select({ sent: to.sending(item), late: after(SELECT_MS) })).case === 'sent'
  await to.send(item)
  return true
}
/** Returns the next item, 'done' at the end, or undefined if there was none in time. Sends the item's receipt. */
export async function receiveOnce(from: Receiver<Item>, how: How): Promise<Item | 'done' | undefined> {
  const got = how === 'wait' ? await from.receive() : await select({ item: from.receiving(), late: after(SELECT_MS) })
  if ('done' in got && got.done) return 'done'
  if (!('value' in got)) return undefined
  const { receipts, ...item } = got.value
  await receipts?.send(`${item.from}.${item.number}`)
  return item
}

export const holder = behavior(import.meta, {
  name: 'leaving.holder',
  state: () => ({
    channel: undefined as Channel<Item> | undefined,
    receipts: undefined as Channel<string> | undefined,
  }),
  handlers: {
    make(ctx, capacity: number) {
      ctx.state.channel = ctx.channel<Item>({ capacity })
      ctx.state.receipts = ctx.channel<string>({ capacity: 10_000 })
      return [ctx.state.channel, ctx.state.receipts] as const
    },
    keep(ctx, channel: Channel<Item>, receipts: Channel<string>) {
      Object.assign(ctx.state, { channel, receipts })
    },
    /** Puts an end into the buffer of another channel, where it stays encoded. */
    park: (ctx, shelf: Sender<Channel<Item>>) => shelf.send(ctx.state.channel!),
    pass: (ctx, to: Ref<{ keep(channel: Channel<Item>, receipts: Channel<string>): void }>) =>
      to.ask.keep(ctx.state.channel!, ctx.state.receipts!),
    send: (ctx, item: Item, how: How, withReceipt: boolean) =>
      sendOnce(ctx.state.channel!, withReceipt ? { ...item, receipts: ctx.state.receipts!.sender } : item, how),
    receive: (ctx, how: How) => receiveOnce(ctx.state.channel!, how),
    end: ctx => ctx.state.channel!,
    close: ctx => ctx.state.channel!.close(),
    async countReceipts(ctx) {
      ctx.state.receipts!.close()
      return await Array.fromAsync(ctx.state.receipts!)
    },
  },
})

/** Makes a channel for ends on its own node, and takes one out again. */
export const shelf = behavior(import.meta, {
  name: 'leaving.shelf',
  state: () => ({ ends: undefined as Channel<Channel<Item>> | undefined }),
  handlers: {
    open: ctx => (ctx.state.ends = ctx.channel<Channel<Item>>({ capacity: 4 })).sender,
    take: async ctx => (await ctx.state.ends!.receive()).value!,
  },
})
