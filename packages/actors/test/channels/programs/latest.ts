// A receiver whose progress a blocked thread can see.
import { goroutine, type Receiver } from '@troupe/actors'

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
