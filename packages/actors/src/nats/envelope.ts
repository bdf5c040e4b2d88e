// What goes between clusters: a request to a door, and its answer.
//
//     troupe.<cluster>.x.<door>.<cluster that asks>.<node that asks>      troupe.<cluster>.x.=.…   any door at all?
//     {"path":"/lobby/say", …} ⏎ the body of the request                  {"status":200, …} ⏎ the body of the answer
//
// Invariants: who asks is in the subject, so a permission of NATS proves it. The two clusters may be of any two
// releases: heads get more fields, and never lose or change one.
import type { TraceHeaders } from '../core/thread/core.ts'
import { token } from './subjects.ts'

/** No door has this name. */
export const ANY = '='

export function doorSubject(cluster: string, door: string, from: string): string {
  return `troupe.${token(cluster)}.x.${door}.${from}`
}

/** Without a path, it is only asked whether the door is there. */
export interface AskedHead extends TraceHeaders {
  readonly path?: string
  /** Of the body, which is as HTTP has it. */
  readonly type?: string
  /** Seconds that the caller waits. */
  readonly wait?: number
}
export interface AnswerHead {
  readonly status: number
  readonly type?: string | undefined
}

export function enclosed(head: AskedHead | AnswerHead, body: string | Uint8Array = ''): Uint8Array {
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), typeof body === 'string' ? Buffer.from(body) : body])
}
/** Throws where it is none. */
export function opened<Head>(bytes: Uint8Array): { readonly head: Head; readonly body: Uint8Array<ArrayBuffer> } {
  const end = bytes.indexOf(10)
  const head = JSON.parse(Buffer.from(bytes.subarray(0, end)).toString()) as Head
  return { head, body: new Uint8Array(bytes.subarray(end + 1)) }
}
