// Answers an inspector's questions for one process: passes them on to its threads, and keeps their recent log lines.
// It runs on a thread without users' code: the hub, or the inspector's own if the process is no node.
//
// Invariants:
// - A blocked thread is not asked, so no answer waits for it.
// - The agent does not read the questions for threads, their answers, or log lines.
import { hostname } from 'node:os'
import { threadId } from 'node:worker_threads'
import { Clock } from '../lanes/clock.ts'
import type { SharedSystem } from '../threads/shared-system.ts'
import { type Answer, Endpoint, failure, LOG_ENDPOINT, type Question } from './endpoint.ts'
import { BLOCKED_AFTER_MS, type SurveyedThread, ThreadSurvey } from './thread-survey.ts'

/** How many log lines a node keeps. */
const MAX_LOG_LINES = 1_000
/** How long a survey of the threads is reused. */
const MAX_SURVEY_AGE_MS = 200
const END_CHECK_INTERVAL_MS = 250

/** What an agent answers, by the name of the question. These cross nodes, so the field names are fixed. */
export interface AgentQuestions {
  process: { args: null; value: ProcessWire }
  /** Asks all threads, or the one with that number. */
  threads: { args: { question: Question; only?: number }; value: readonly ThreadAnswerWire[] }
  /** Returns the log lines after the first `after`, as far as they are kept. `next` counts all lines so far. */
  log: { args: { after: number }; value: { lines: readonly unknown[]; next: number } }
}
export interface ProcessWire {
  readonly pid: number
  readonly host: string
  readonly startedAt: number
  readonly rss: number
  readonly clockSkew?: number
  readonly databaseSkew?: number
}
export interface ThreadAnswerWire extends SurveyedThread {
  readonly answer: Answer
}

let agentsOfThread = 0

export class NodeAgent {
  readonly #endpoint: Endpoint
  readonly #log: Endpoint
  readonly #clock: Clock
  readonly #survey: ThreadSurvey | undefined
  #threads: { at: number; readonly ids: string | undefined; readonly all: Promise<SurveyedThread[]> } | undefined
  /** In a system without shared memory: the question to its only thread that is still open. */
  #ping: { readonly since: number; readonly answer: Promise<unknown> } | undefined
  #lines: unknown[] = []
  #lineCount = 0

  constructor(shared: SharedSystem) {
    this.#endpoint = new Endpoint(shared, `agent ${threadId}.${++agentsOfThread}`, () => undefined)
    this.#log = new Endpoint(shared, LOG_ENDPOINT, ({ args }) => this.#keep(args))
    this.#clock = new Clock(shared.origin)
    this.#survey = shared.memory && new ThreadSurvey(shared)
  }

  async answer({ name, args }: Question): Promise<unknown> {
    switch (name) {
      case 'process':
        return describeProcess(this.#clock)
      case 'threads':
        return await this.#askThreads(args as AgentQuestions['threads']['args'])
      case 'log': {
        const count = Math.min(MAX_LOG_LINES, this.#lineCount - (args as AgentQuestions['log']['args']).after)
        return { lines: count > 0 ? this.#lines.slice(-count) : [], next: this.#lineCount }
      }
      default:
        throw failure('old-release', `it does not know the question '${name}'`)
    }
  }
  close(): void {
    this.#endpoint.close()
    this.#log.close()
  }

  #keep(line: unknown): void {
    this.#lineCount++
    if (this.#lines.push(line) >= 2 * MAX_LOG_LINES) this.#lines = this.#lines.slice(-MAX_LOG_LINES)
  }

  async #askThreads({ question, only }: AgentQuestions['threads']['args']): Promise<ThreadAnswerWire[]> {
    const all = await this.#surveyed()
    const asked = all.filter(({ thread }) => only === undefined || thread === only)
    return await Promise.all(
      asked.map(async one => {
        if (one.blocked !== null) return { ...one, answer: { code: 'blocked', message: 'it is blocked' } }
        return { ...one, answer: await this.#askThread(one.id, question) }
      }),
    )
  }
  /** A thread that ends answers nothing, and an action would wait for that until its long timeout. */
  async #askThread(id: number, question: Question): Promise<Answer> {
    const ended = Promise.withResolvers<Answer>()
    const check = (): void => {
      if (this.#survey?.isGone(id) === true) ended.resolve({ code: 'unreachable', message: 'it has ended meanwhile' })
    }
    const timer = setInterval(check, END_CHECK_INTERVAL_MS)
    try {
      return await Promise.race([this.#endpoint.ask(String(id), question), ended.promise])
    } finally {
      clearInterval(timer)
    }
  }
  /**
   * Reuses no survey that has found a blocked thread: it would refuse the questions for a thread that is free again.
   * Nor one from before a thread started or ended: it would hide that thread's actors.
   */
  async #surveyed(): Promise<SurveyedThread[]> {
    const ids = this.#survey?.running.join()
    const last = this.#threads
    if (last !== undefined && last.ids === ids && performance.now() - last.at < MAX_SURVEY_AGE_MS) return await last.all
    const threads = { at: Infinity, ids, all: this.#survey?.take() ?? this.#pingOnlyThread() }
    this.#threads = threads
    const all = await threads.all.finally(() => (threads.at = -Infinity))
    if (all.every(({ blocked }) => blocked === null)) threads.at = performance.now()
    return all
  }

  /** Surveys a system without shared memory, where only a missing answer shows that its thread is blocked. */
  async #pingOnlyThread(): Promise<SurveyedThread[]> {
    const ask = (): Promise<Answer> => this.#endpoint.ask('0', { name: 'ping', args: null, timeoutMs: 2 ** 30 })
    const ping = (this.#ping ??= { since: performance.now(), answer: ask().finally(() => (this.#ping = undefined)) })
    let timer: NodeJS.Timeout | undefined
    const left = Math.max(0, ping.since + BLOCKED_AFTER_MS - performance.now())
    await Promise.race([ping.answer, new Promise(done => (timer = setTimeout(() => setImmediate(done), left)))])
    clearTimeout(timer)
    const ms = Math.round(performance.now() - ping.since)
    const blocked = this.#ping === ping ? { ms, actor: null, handler: null } : null
    return [{ thread: 0, id: 0, heap: 0, actors: 0, blocked }]
  }
}

function describeProcess(clock: Clock): ProcessWire {
  const startedAt = Math.round(clock.wall() - process.uptime() * 1_000)
  const clockSkew = clock.offsetOf('nodeSkew') ?? clock.offsetOf('peerSkew')
  const databaseSkew = clock.offsetOf('databaseSkew')
  const skews = { ...(clockSkew && { clockSkew }), ...(databaseSkew && { databaseSkew }) }
  return { pid: process.pid, host: hostname(), startedAt, rss: process.memoryUsage.rss(), ...skews }
}
