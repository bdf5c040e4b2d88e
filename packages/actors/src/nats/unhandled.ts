// Durable events that a reader could not handle: to look at, and to put back.
//
// Invariant: that an event is aside is known to its reader, whose state says so. So it gets one once, however often
// somebody puts it back.
import type { EventKind } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { Refusal, words } from '../core/errors.ts'
import type { Sends } from '../hosting/host.ts'
import { unseal } from '../hosting/recorded.ts'
import { eventsOf, LOAD, REMOVE, type Row, UNHANDLED } from './event-store.ts'
import { type Aside, handlerOf, RETRY } from './feeder.ts'

/** An event that a reader could not handle. */
export interface UnhandledEvent<Data> {
  /** Its number in the stream: `17.1` is the first event of message 17. */
  readonly number: string
  /** What the handler has thrown, or why the event could not be brought to it. */
  readonly error: string
  /** What was emitted; `undefined` if it cannot be read here. */
  readonly data: Data
  /** The actor that should have handled it. */
  readonly reader: AnyRef
  /** The name of its handler. */
  readonly handler: string
  /** The cluster that has stored the event; `undefined`: this one. */
  readonly from: string | undefined
  /** When it was put aside. */
  readonly time: Date
  /**
   * Lets the reader handle it now. Resolves when it has, and the event is on the list no more. Rejects with a Refusal
   * with the code `unhandled` if the handler fails again, or as an ask of the reader does.
   */
  retry(): Promise<void>
  /** Takes it off the list. No reader gets it any more. */
  discard(): Promise<void>
}

/**
 * The events of that kind that readers could not handle, oldest first: `for await (const one of unhandled(system,
 * ordered)) await one.retry()`.
 */
export async function* unhandled<Data>(system: Sends, event: EventKind<Data>): AsyncGenerator<UnhandledEvent<Data>> {
  const store = eventsOf(system, event.name) as unknown as ActorRef | undefined
  if (store === undefined) return
  for (let from = 1; ;) {
    const rows = (await store.askUnknown(UNHANDLED, [from])) as Row[]
    if (rows.length === 0) return
    for (const { seq, bytes } of rows) {
      from = seq + 1
      const aside = unseal(system, { bytes }) as Aside
      const { number, error, event: sealed, reader, from: cluster, time, reference } = aside
      const load = async (): Promise<Uint8Array> =>
        reference === undefined ? sealed : ((await store.askUnknown(LOAD, [cluster, number, reference])) as Uint8Array)
      // fetching a message that has not arrived before may break the line again, so only a retry does that
      const data = opened(system, reference?.wasOmitted === true ? sealed : await load().catch(() => sealed)) as Data
      const tell = (event?: Uint8Array): Promise<unknown> =>
        (reader as unknown as ActorRef).askUnknown(RETRY, [aside.handler, number, event])
      const remove = async (): Promise<void> => void (await store.askUnknown(REMOVE, [seq]))
      const discard = async (): Promise<void> => {
        await remove()
        await tell().catch(() => {}) // a reader that has ended needs to know nothing
      }
      const retry = async (): Promise<void> => {
        const why = (await load().then(tell, words)) as string | undefined
        if (why !== undefined) {
          const message = `event ${number} of '${event.name}' cannot be handled: ${why}`
          throw new Refusal('unhandled', undefined, { message })
        }
        await remove()
      }
      yield {
        number,
        error,
        data,
        reader,
        handler: handlerOf(aside),
        from: cluster,
        time: new Date(time),
        retry,
        discard,
      }
    }
  }
}

function opened(system: Sends, bytes: Uint8Array): unknown {
  try {
    return unseal(system, { bytes })
  } catch {
    return undefined
  }
}
