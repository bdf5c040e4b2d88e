// Actors that count a numbered stream of tells, and the loops that send one.
import { behavior, type Channel, MailboxFull, type Ref } from '@troupe/actors'

export interface Tally {
  taken: number
  inOrder: boolean
}
export const sink = behavior(import.meta, {
  name: 'sink',
  state: () => ({ taken: 0, inOrder: true, values: [] as unknown[] }),
  handlers: {
    take({ state }, n: number, _ballast?: string) {
      state.inOrder &&= n === state.taken++
    },
    keep: (ctx, value: unknown) => void ctx.state.values.push(value),
    answer: (_ctx, to: Channel<number>, n: number) => to.send(n),
    /** Holds up the mailbox until the channel is closed. */
    wait: async (_ctx, gate: Channel<true>) => void (await gate.receive()),
    tally: ({ state: { taken, inOrder } }): Tally => ({ taken, inOrder }),
    values: ctx => ctx.state.values,
    sender: ctx => void ctx.state.values.push(ctx.sender?.id),
  },
  options: { wait: { deadline: Infinity } },
})
export type Sink = Ref<typeof sink>

/** Tells until that throws MailboxFull, and returns how many have been accepted. `pause` runs after each hundred. */
export async function flood(to: Sink, max: number, pause?: () => unknown, ballast = 'x'.repeat(500)): Promise<number> {
  for (let n = 0; n < max; n++) {
    try {
      to.tell.take(n, ballast)
    } catch (error) {
      if (error instanceof MailboxFull) return n
      throw error
    }
    if (pause !== undefined && n % 100 === 99) await pause()
  }
  return max
}

export const source = behavior(import.meta, {
  name: 'source',
  state: () => ({}),
  handlers: {
    flood: (_ctx, to: Sink, max: number) => flood(to, max),
    sign: (_ctx, to: Sink) => to.tell.sender(),
    tallyOf: (_ctx, to: Sink) => to.with({ deadline: 600_000 }).ask.tally(),
  },
  options: { tallyOf: { deadline: Infinity } },
})
