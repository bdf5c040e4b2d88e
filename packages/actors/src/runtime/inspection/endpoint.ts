// Questions and answers between the threads of one system, for inspection. They go over BroadcastChannels, and not over
// lanes, so they need no actor, pass a full lane, and reach threads that host no actors.
//
// Invariants:
// - An endpoint does not keep its thread alive, and does nothing until a message comes.
// - A question that has waited past its timeout is dropped. So a blocked thread does not carry out old actions later.
import { BroadcastChannel } from 'node:worker_threads'
import { messageOf } from '../../core/errors.ts'
import type { SharedSystem } from '../threads/shared-system.ts'

/** The endpoint of the hub. A thread that hosts actors has its id as its name. */
export const HUB_ENDPOINT = 'hub'
/** The endpoints that collect the log lines of all threads. */
export const LOG_ENDPOINT = 'log'

export interface Question {
  readonly name: string
  readonly args: unknown
  readonly timeoutMs: number
}
/** The result of a question, as JSON. A failure has the `code` of the error, or `'timeout'`. */
export type Answer = { readonly value: unknown } | Failure
export interface Failure {
  readonly code: string
  readonly message: string
  /** True if the requested action may take effect despite the error. Releases before 0.9 omit this field. */
  readonly isInDoubt?: boolean
}
type Message =
  | { readonly question: Question; readonly id: number; readonly from: string | undefined; readonly until: number }
  | { readonly answer: Answer; readonly id: number }

/** Questions that wait for their answers, each until its timeout. */
export class OpenQuestions {
  readonly #open = new Map<number, (answer: Answer) => void>()
  #lastId = 0

  /** Calls `send` with the id of a new question. Never rejects. */
  ask(timeoutMs: number, send: (id: number) => void): Promise<Answer> {
    const id = ++this.#lastId
    return new Promise(resolve => {
      const timeout = { code: 'timeout', message: `no answer came within ${Math.round(timeoutMs)} ms` }
      const timer = setTimeout(() => this.settle(id, timeout), timeoutMs)
      this.#open.set(id, answer => {
        clearTimeout(timer)
        resolve(answer)
      })
      try {
        send(id)
      } catch (error) {
        this.settle(id, failureOf(error))
      }
    })
  }
  settle(id: number, answer: Answer): void {
    this.#open.get(id)?.(answer)
    this.#open.delete(id)
  }
  close(): void {
    for (const id of this.#open.keys()) this.settle(id, { code: 'unreachable', message: 'the system is closed' })
  }
}

export class Endpoint {
  readonly #prefix: string
  readonly #name: string
  readonly #channel: BroadcastChannel | undefined
  readonly #questions = new OpenQuestions()
  readonly #answer: (question: Question) => unknown

  /** `answer` may return a promise, or throw. */
  constructor({ origin }: Pick<SharedSystem, 'origin'>, name: string, answer: (question: Question) => unknown) {
    // Channels are visible in the whole process. A system's start, in nanoseconds, tells it from the others there.
    this.#prefix = `troupe ${origin.at.join('.')} `
    this.#name = name
    this.#answer = answer
    if (typeof BroadcastChannel !== 'function') return // Deno may lack it, and a system must run there too
    this.#channel = new BroadcastChannel(this.#prefix + name)
    this.#channel.onmessage = event => void this.#receive((event as { data: Message }).data)
    this.#channel.unref?.() // Deno lacks it
  }

  ask(to: string, question: Question): Promise<Answer> {
    const until = monotonicMs() + question.timeoutMs
    return this.#questions.ask(question.timeoutMs, id => this.#post(to, { question, id, from: this.#name, until }))
  }
  tell(to: string, name: string, args: unknown): void {
    this.#post(to, { question: { name, args, timeoutMs: 0 }, id: 0, from: undefined, until: Infinity })
  }
  close(): void {
    this.#channel?.close()
    this.#questions.close()
  }

  #post(to: string, message: Message): void {
    // A channel that stayed open would receive what others post to that endpoint.
    const channel = new BroadcastChannel(this.#prefix + to)
    try {
      channel.postMessage(message)
    } finally {
      channel.close()
    }
  }
  async #receive(message: Message): Promise<void> {
    if ('answer' in message) return this.#questions.settle(message.id, message.answer)
    const { question, id, from, until } = message
    if (monotonicMs() > until) return
    const answer = await answerOf(() => this.#answer(question))
    if (from === undefined) return
    try {
      this.#post(from, { answer, id })
    } catch (error) {
      this.#post(from, { answer: failureOf(error), id }) // a package's hook has returned what cannot be copied
    }
  }
}

export async function answerOf(work: () => unknown): Promise<Answer> {
  try {
    return { value: (await work()) ?? null }
  } catch (error) {
    return failureOf(error)
  }
}
/** Returns the value of an answer, or throws its failure as an error with the same `code`. */
export function valueOf(answer: Answer): unknown {
  if ('value' in answer) return answer.value
  throw failure(answer.code, answer.message)
}
export function failure(code: string, message: string): Error {
  return Object.assign(new Error(message), { code })
}
function failureOf(error: unknown): Failure {
  const { code, ran } = Object(error) as { code?: unknown; ran?: unknown }
  return { code: typeof code === 'string' ? code : 'failed', message: messageOf(error), isInDoubt: ran === 'unknown' }
}

/** A clock that all threads share, and that is never set. */
const monotonicMs = (): number => Number(process.hrtime.bigint() / 1_000_000n)
