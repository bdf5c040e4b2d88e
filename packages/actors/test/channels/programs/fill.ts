// Goroutines that take the shared memory of rings, and end their thread.
import { goroutine, type Sender } from '@troupe/actors'

export const fill = goroutine(import.meta, 'fill', async (_, to: Sender<Uint8Array>, count: number, bytes: number) => {
  for (let n = 0; n < count; n++) await to.send(new Uint8Array(bytes))
})

export const crash = goroutine(import.meta, 'crash', async () => process.exit(1))
