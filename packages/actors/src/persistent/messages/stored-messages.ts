// Lists, retries and deletes stored messages, for operators.
//
// Invariant: these functions wake no key, and need none of the user's code. They reject at once if the store is down.
import { parseJson } from '../../client/parse-json.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import type { JsonText, ListedMessage, MessageId, MessageKind, MessageQuery, Page } from '../../store/contract.ts'
import type { CallBody, EventBody } from './message-body.ts'
import type { Rule } from '../reminders/schedule.ts'
import { storeOf } from '../store-of.ts'

export interface MessageInfo extends MessageId {
  readonly kind: MessageKind
  /** The handler that the message calls, or the name of a durable event. */
  readonly method: string
  /** The list of arguments as stored. For an event, it holds the data. */
  readonly args: JsonText
  readonly due: number
  /** When a message that has failed is tried again. */
  readonly retryAt: number | undefined
  readonly rule: Rule | undefined
  readonly tries: number
  readonly error: string | null
}

export async function listMessages(by: Sends, query: MessageQuery): Promise<Page<MessageInfo>> {
  const { items, more } = await storeOf(by).messages(query)
  return { items: items.map(infoOf), more }
}

/** Makes a message that has failed due now. Resolves with false if there is no such message. */
export function retryMessage(by: Sends, { group, key, name }: MessageId): Promise<boolean> {
  return storeOf(by).retry({ group, key, name }, Math.floor(receiver(by).core.platform.wall()))
}

/** Deletes any message. An attempt that runs may still take effect. Resolves with false if there is no such message. */
export function deleteMessage(by: Sends, { group, key, name }: MessageId): Promise<boolean> {
  return storeOf(by).discard({ group, key, name }, true)
}

function infoOf({ group, key, name, kind, body, due, ready, rule, tries, error }: ListedMessage): MessageInfo {
  const parsed = parseJson(body) as CallBody | EventBody
  const [method, args] = 'event' in parsed ? [parsed.event, [parsed.data]] : [parsed.method, parsed.args]
  return {
    ...{ group, key, name, kind, method, args: JSON.stringify(args), due, tries, error },
    retryAt: tries > 0 ? ready : undefined,
    rule: rule === null ? undefined : (JSON.parse(rule) as Rule),
  }
}
