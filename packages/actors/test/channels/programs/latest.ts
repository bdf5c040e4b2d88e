// A receiver whose progress a blocked thread can see.
import { behavior, goroutine, type Receiver, type Sender } from '@troupe/actors'

export const showLatest = goroutine(
  import.meta,
  'showLatest',
  async (_, from: Receiver<number>, latest: Int32Array) => {
    for await (const n of from.values({ prefetch: 256 })) {
      Atomics.store(latest, 0, n)
      Atomics.notify(latest, 0)
    }
  },
)

/** Makes a channel whose home is on the thread of its receiver. */
export const latestDisplay = behavior(import.meta, {
  name: 'latestDisplay',
  state: () => ({}),
  handlers: {
    open(ctx, latest: Int32Array) {
      const { sender, receiver } = ctx.channel<number>({ capacity: 4_096 })
      ctx.go(showLatest(receiver, latest))
      return sender
    },
    /** Sets the gate to 1, reads no frame until it is 2, and ends the thread. */
    crashAt(_ctx, gate: Int32Array) {
      Atomics.store(gate, 0, 1)
      Atomics.notify(gate, 0)
      Atomics.wait(gate, 0, 1)
      process.exit(1)
    },
  },
})

export const tryOnce = goroutine(import.meta, 'tryOnce', async (_, from: Receiver<number>) => from.tryReceive()?.value)

/** Sets the gate to 1, tries to receive once it is 2, and then sets it to 3. */
export const tryAtGate = goroutine(import.meta, 'tryAtGate', async (_, from: Receiver<unknown>, gate: Int32Array) => {
  Atomics.store(gate, 0, 1)
  Atomics.wait(gate, 0, 1)
  try {
    return from.tryReceive()?.value
  } finally {
    Atomics.store(gate, 0, 3)
    Atomics.notify(gate, 0)
  }
})

export const sendUpTo = goroutine(import.meta, 'sendUpTo', async (_, end: number, to: Sender<number>) => {
  for (let n = 0; n < end; n++) await to.send(n)
})
