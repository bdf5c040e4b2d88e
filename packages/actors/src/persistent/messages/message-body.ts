// The bodies of stored tells, reminders and durable events, which operators can read as JSON.
//
// Invariant: this is a stored format. Only add optional fields to it.
import { type CallKey, readCall, writeCall } from '../../core/actors/call.ts'
import type { Identity } from '../../core/actors/caller.ts'
import type { StoredMessage } from '../../store/contract.ts'

/** A call of a handler: a stored tell, or a reminder. */
export interface CallBody {
  /** The id of the tell's sender, used to keep its tells in order. It must be the first field of the stored JSON. */
  readonly from?: string
  readonly method: string
  readonly args: readonly unknown[]
  readonly caller?: Identity
  readonly idempotencyKey?: string
  /** The digest that came with the idempotency key. It is read as a `softDigest`. */
  readonly digest?: string
  /** The terms that came with the idempotency key of a visitor's call. */
  readonly terms?: Pick<CallKey, 'keepMs' | 'renewals'>
}
export interface EventBody {
  readonly event: string
  readonly data: unknown
}

/** Converts a message to its stored form. The message may name a caller or an idempotency key in its arguments. */
export function bodyOf(method: string, args: readonly unknown[]): CallBody {
  if (!method.startsWith('~')) return { method, args }
  const { handler, args: own, caller, key } = readCall(method, args)
  return { method: handler, args: own, ...(caller && { caller }), ...(key && keyFieldsOf(key)) }
}

/** Returns a message's `from` as JSON, without parsing its arguments. Reminders and events have none. */
export const senderOf = ({ body }: StoredMessage): string | undefined => /^\{"from":("(?:[^"\\]|\\.)*")/.exec(body)?.[1]

function keyFieldsOf({ key, softDigest, digest = softDigest, keepMs, renewals }: CallKey): Partial<CallBody> {
  const terms = { ...(keepMs !== undefined && { keepMs }), ...(renewals && { renewals }) }
  return {
    idempotencyKey: key,
    ...(digest !== undefined && { digest }),
    ...(Object.keys(terms).length > 0 && { terms }),
  }
}

/** The inverse of `bodyOf`. */
export function callOf({
  method: handler,
  args,
  caller,
  idempotencyKey,
  digest,
  terms,
}: CallBody): [string, unknown[]] {
  const key =
    idempotencyKey === undefined ? undefined : { key: idempotencyKey, age: undefined, softDigest: digest, ...terms }
  const message = writeCall({ handler, args, caller, key })
  return [message.shift() as string, message]
}
