// A stream whose values take each of the encodings of a frame, in an irregular order.
import assert from 'node:assert/strict'
import { goroutine, type Receiver, type Sender } from '@troupe/actors'

export const SHARED_MARK = 42

export function mixedValue(n: number, reply?: Sender<number>, bytes?: Int32Array): unknown {
  if (n % 997 === 0) return 'x'.repeat(n * 4)
  if (n % 101 === 0) return { n, reply }
  if (n % 53 === 0) return { n, bytes }
  const plain = [
    n,
    undefined,
    'é'.repeat(n % 300),
    { n, flat: true },
    [n, { nested: new Map([[n, n / 3]]) }],
    String(n),
  ]
  return plain[(Math.imul(n, 0x9e3779b1) >>> 8) % plain.length]
}

export const relay = goroutine(
  import.meta,
  'relay',
  async (_ctx, from: Receiver<unknown>, to: Sender<unknown>, prefetch: number) => {
    for await (const value of from.values({ prefetch })) await to.send(value)
    to.close()
  },
)

/** Answers each value that has a channel's end, and returns the number of values. */
export const check = goroutine(import.meta, 'check', async (_ctx, from: Receiver<unknown>, prefetch: number) => {
  let n = 0
  for await (const value of from.values({ prefetch })) {
    const { reply, bytes } = Object(value) as { reply?: Sender<number>; bytes?: Int32Array }
    assert.deepEqual(value, mixedValue(n, reply, bytes))
    if (bytes !== undefined) assert.ok(bytes.buffer instanceof SharedArrayBuffer && bytes[0] === SHARED_MARK)
    await reply?.send(n)
    n++
  }
  return n
})
