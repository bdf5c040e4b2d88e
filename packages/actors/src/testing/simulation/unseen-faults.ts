// Prints, at the end of a simulation, the faults that nobody has seen: no listener got the event, and no call failed with the
// error. A handler that throws on a `tell` would otherwise leave no trace.
import type { Events } from '../../api/events.ts'
import { messageOf } from '../../core/errors.ts'
import { Printer } from '../../system/events/printer.ts'

const MAX_FAULTS = 10
const MAX_CAUSES = 4
/** What this thread has printed, so that a search of many seeds prints each fault once. */
const printed = new Set<string>()

export class UnseenFaults {
  /** By the error's message, as each receiver gets a copy of it. */
  readonly #faults = new Map<string, Events['fault']>()
  readonly #seen = new Set<string>()

  /** Notes an event that has no listener. */
  add(event: string, data: unknown): void {
    if (event === 'fault') this.#faults.set(messageOf((data as Events['fault']).error), data as Events['fault'])
  }

  /** Notes the error of a call. */
  see(error: unknown): void {
    for (let depth = 0; error !== undefined && depth < MAX_CAUSES; depth++, error = (error as Error | null)?.cause)
      this.#seen.add(messageOf(error))
  }

  print(seed: number): void {
    const unseen = [...this.#faults].filter(([message]) => !this.#seen.has(message) && !printed.has(message))
    for (const [message, fault] of unseen.slice(0, MAX_FAULTS)) {
      printed.add(message)
      console.error(`simulate(seed ${seed}): nobody has seen this fault; if the test expects it, listen for 'fault'`)
      new Printer().print('fault', fault)
    }
  }
}
