// The bug behind the page's button "Hang a thread".
//
// Invariant: it never yields, so every actor of its thread stands still until the watchdog ends the thread.
import { goroutine } from '@troupe/actors'

export const endlessLoop = goroutine(import.meta, 'endless-loop', async (): Promise<never> => {
  for (;;);
})
