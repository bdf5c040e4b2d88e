// `connect`: the inspector of a running dashboard, over `fetch`. Pages and the command line use it.
//
// The protocol, relative to the dashboard's URL. Each request has the header `Authorization: Bearer TOKEN`.
// - `POST api/views/NAME` with the query as JSON, and `POST api/actions/NAME` with the input, answer with the result.
// - `GET api/logs` is a stream of server-sent events, each with one LogLine. `?follow=false` ends after the recent ones.
// - An error has a status of STATUS_OF_ERROR, and the body `{ code, message }`.
// The link to the page has the token in its fragment, `#token=…`, which browsers send to no server.
import { checkOptions, invalidOption } from '../client/check-options.ts'
import { eventsOf } from '../client/event-stream.ts'
import {
  InspectError,
  type InspectErrorCode,
  type Inspector,
  type LogLine,
  type LogOptions,
  STATUS_OF_ERROR,
} from './api.ts'

/** The argument of `connect`: where a dashboard is. */
export interface ConnectOptions {
  /** The dashboard's URL, such as `http://127.0.0.1:4300/`. */
  readonly url: string | URL
  /** The dashboard's token. @default the `#token=…` of `url` */
  readonly token?: string | undefined
}

/** How long a view may take. A server answers within some seconds, whatever its cluster does. */
const VIEW_TIMEOUT_MS = 15_000
/** A profile may last a minute. */
const PROFILE_TIMEOUT_MS = 60_000 + VIEW_TIMEOUT_MS

/**
 * Returns the inspector of the dashboard at a URL. It sends nothing until it is used.
 *
 * Any language can speak the protocol. Send `POST api/views/NAME` or `POST api/actions/NAME` with the query or input as
 * JSON, and the header `Authorization: Bearer TOKEN`. `GET api/logs` gives server-sent events. A failure has a status
 * from 400 on, with `{ code, message }`.
 */
export function connect(options: ConnectOptions): Inspector {
  // The argument may be a whole Dashboard or RunningDashboard, whose other fields are not options.
  const isDashboard = options instanceof Object && ('close' in options || 'pid' in options)
  if (!isDashboard) checkOptions('connect', options, { url: 'any', token: 'string' })
  const { url, token } = options
  if (!URL.canParse(url)) throw invalidOption('connect', 'url', url, "a dashboard's URL")
  const base = new URL(url)
  const secret = token ?? new URLSearchParams(base.hash.slice(1)).get('token') ?? ''
  if (!/^[\x21-\x7e]*$/.test(secret))
    throw new InspectError('unauthorized', 'a token has only visible ASCII characters')
  if (!base.pathname.endsWith('/')) base.pathname += '/'
  const unreachable = (cause: unknown): InspectError =>
    new InspectError('unreachable', `no dashboard answers at ${base.origin}${base.pathname}`, { cause })

  async function request(path: string, body: string | null, signal: AbortSignal | null): Promise<Response> {
    const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' }
    const init = { method: body === null ? 'GET' : 'POST', headers, body, signal, redirect: 'error' } as const
    const response = await fetch(new URL(`api/${path}`, base), init).catch((cause: unknown) => {
      // Node.js's fetch waits five minutes for an answer, and a backup may take longer.
      if ((cause as { cause?: { code?: unknown } } | null)?.cause?.code !== 'UND_ERR_HEADERS_TIMEOUT')
        throw unreachable(cause)
      throw new InspectError('unanswered', 'the action has not ended yet; it goes on without this request', { cause })
    })
    if (response.ok) return response
    const { code, message } = ((await response.json().catch(() => null)) ?? {}) as { code?: string; message?: string }
    // A gateway's own 404 has a code too, but no message.
    if (typeof code !== 'string' || typeof message !== 'string' || !Object.hasOwn(STATUS_OF_ERROR, code))
      throw unreachable(new Error(`the status is ${response.status}`))
    throw new InspectError(code as InspectErrorCode, message)
  }
  async function post(path: string, input: unknown, signal: AbortSignal | null): Promise<never> {
    const response = await request(path, JSON.stringify(input ?? {}), signal)
    return (await response.json().catch((cause: unknown) => {
      throw unreachable(cause)
    })) as never
  }
  /** A followed log ends only by its signal. If the connection ends first, this throws, so that the caller can retry. */
  async function* readLogs({ follow = true, signal }: LogOptions): AsyncGenerator<LogLine, void, undefined> {
    const isAborted = (): boolean => signal?.aborted === true
    try {
      const response = await request(follow ? 'logs' : 'logs?follow=false', null, signal ?? null)
      for await (const { data } of eventsOf(response)) if (data !== undefined) yield JSON.parse(data) as LogLine
    } catch (error) {
      if (!isAborted()) throw error
    }
    if (follow && !isAborted()) throw unreachable(new Error('the stream has ended'))
  }

  function logs(logOptions: LogOptions = {}): AsyncIterable<LogLine> {
    checkOptions('logs', logOptions, { follow: 'boolean', signal: 'signal' })
    return readLogs(logOptions)
  }

  return {
    view: (name, ...[query]) =>
      post(`views/${name}`, query, AbortSignal.timeout(name === 'profile' ? PROFILE_TIMEOUT_MS : VIEW_TIMEOUT_MS)),
    act: (name, input) => post(`actions/${name}`, input, null),
    logs,
  }
}
