// Lists the durable events that a reader could not handle (dead letters), and retries or discards them.
//
// Invariant: the reader's own state records which events are unhandled. So the reader handles such an event at most
// once, however often it is retried.
import type { EventKind } from '../api/event.ts'
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { Refusal, messageOf } from '../core/errors.ts'
import type { Sends } from '../hosting/host.ts'
import { unseal } from '../hosting/recording/recorded.ts'
import { eventsOf, LOAD, REMOVE, type UnhandledRow, UNHANDLED } from './event-store.ts'
import { type UnhandledRecordWire, handlerOf, RETRY } from './feeder.ts'

/** A dead letter: a durable event that its subscribing actor (the reader) could not handle. */
export interface UnhandledEvent<Data> {
  /** The event's number in the stream: `17.1` is the first event of message 17. */
  readonly number: string
  /** The error that the handler has thrown, or the reason why the event could not be delivered. */
  readonly error: string
  /** The data of the event; `undefined` if it cannot be decoded here. */
  readonly data: Data
  /** The actor that should have handled the event. */
  readonly reader: AnyRef
  /** The name of the reader's handler. */
  readonly handler: string
  /** The cluster that has stored the event; `undefined` for this cluster. */
  readonly from: string | undefined
  /** When the event was recorded as unhandled. */
  readonly time: Date
  /**
   * Delivers the event to the reader again. Resolves when the reader has handled it, and it is off the list. Rejects
   * with a Refusal with the code `unhandled` if the handler fails again, or as an ask of the reader does.
   */
  retry(): Promise<void>
  /** Removes the event from the list without delivering it. */
  discard(): Promise<void>
}

/**
 * Lists the events of that kind that readers could not handle, oldest first: `for await (const one of unhandled(system,
 * ordered)) await one.retry()`.
 */
export async function* unhandled<Data>(system: Sends, event: EventKind<Data>): AsyncGenerator<UnhandledEvent<Data>> {
  const store = eventsOf(system, event.name) as unknown as ActorRef | undefined
  if (store === undefined) return
  for (let from = 1; ;) {
    const rows = (await store.askUnknown(UNHANDLED, [from])) as UnhandledRow[]
    if (rows.length === 0) return
    for (const { seq, bytes } of rows) {
      from = seq + 1
      const record = unseal(system, { bytes }) as UnhandledRecordWire
      const { number, error, event: sealed, reader, from: cluster, time, reference } = record
      const load = async (): Promise<Uint8Array> =>
        reference === undefined ? sealed : ((await store.askUnknown(LOAD, [cluster, number, reference])) as Uint8Array)
      // a message that delivery had to skip may break the NATS link again, so it is fetched only for a retry
      const data = tryUnseal(system, reference?.wasOmitted === true ? sealed : await load().catch(() => sealed)) as Data
      const tell = (event?: Uint8Array): Promise<unknown> =>
        (reader as unknown as ActorRef).askUnknown(RETRY, [record.handler, number, event])
      const remove = async (): Promise<void> => void (await store.askUnknown(REMOVE, [seq]))
      const discard = async (): Promise<void> => {
        await remove()
        await tell().catch(() => {}) // a reader that has stopped needs no notice
      }
      const retry = async (): Promise<void> => {
        const why = (await load().then(tell, messageOf)) as string | undefined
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
        handler: handlerOf(record),
        from: cluster,
        time: new Date(time),
        retry,
        discard,
      }
    }
  }
}

function tryUnseal(system: Sends, bytes: Uint8Array): unknown {
  try {
    return unseal(system, { bytes })
  } catch {
    return undefined
  }
}
