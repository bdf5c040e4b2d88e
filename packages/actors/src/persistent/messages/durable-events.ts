// Publishes a durable event that a commit has stored in its key's inbox.
//
// Invariant: the event store recognizes a repeat by the key, the message's number and its time. So an event is published
// once, even if its key crashes before it has deleted the message.
import { eventStoreOf } from '../../api/event.ts'
import type { RoutedRef } from '../../core/actors/keyed-ref.ts'
import { STORE } from '../../core/behaviors/built-in.ts'
import { InvalidCall } from '../../core/errors.ts'
import { sealedBy } from '../../core/values/sealed.ts'
import type { ActorKey, StoredMessage } from '../../store/contract.ts'
import { decode } from '../../store/values.ts'
import type { EventBody } from './message-body.ts'
import type { PersistentThread } from '../thread.ts'

/** Resolves when the event store has the event. Events that are passed in order are published in order. */
export async function publishEvent(
  { core, scope, store, detachedRefs }: PersistentThread,
  { group, key }: ActorKey,
  { name, body, due }: StoredMessage,
): Promise<void> {
  const { id } = await store.ready()
  const { event, data } = decode(body, detachedRefs) as EventBody
  const eventStore = eventStoreOf(event)
  if (eventStore === undefined) throw new InvalidCall(`this program declares no durable event '${event}'`)
  const to = eventStore['~takes'](scope as never, event) as RoutedRef | undefined
  const sender = JSON.stringify([id, group, key])
  await to?.tellOnce(sender, Number(name.slice(1)), STORE, [[sealedBy(core, data).bytes], due])
}
