// Serves the metrics of a system in the text format of Prometheus.
//
// Invariants:
// - Each endpoint has its own meter provider, so it works beside an OpenTelemetry SDK, or without one.
// - By default the server listens on loopback, and accepts only loopback host names, against DNS rebinding.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall } from '../core/errors.ts'
import type { System } from '../system/system.ts'
import { observe, type ObserveOptions } from './observe.ts'

/** The metrics endpoint that `prometheus` resolves with. */
export interface Prometheus extends AsyncDisposable {
  /** Answers a request of `node:http`, Express or Fastify, whatever its path, with the metrics. */
  readonly handler: (request: IncomingMessage, response: ServerResponse) => void
  /** Returns the metrics as text, for other frameworks: `new Response(await figures.text())`. */
  text(): Promise<string>
  /** Stops collecting metrics. */
  close(): Promise<void>
}

/** The options of `serveMetrics`. */
export interface ServeMetricsOptions extends ObserveOptions {
  /** The port to listen at. 0 takes any free one. @default 9464 */
  port?: number
  /** The address to listen at. `'0.0.0.0'` opens it to other machines. @default `'127.0.0.1'` */
  host?: string
}

/** The running server that `serveMetrics` resolves with. */
export interface ServedMetrics extends AsyncDisposable {
  /** The URL of the metrics: `http://127.0.0.1:9464/metrics`. */
  readonly url: string
  /** Stops serving the metrics. */
  close(): Promise<void>
}

const DEFAULT_PORT = 9464
const DEFAULT_HOST = '127.0.0.1'
const MAX_CONNECTIONS = 64
const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Provides the metrics of a system for Prometheus, in a handler that you mount in your own server. Needs
 * `@opentelemetry/sdk-metrics` and `@opentelemetry/exporter-prometheus`.
 */
export async function prometheus(system: System, options: ObserveOptions = {}): Promise<Prometheus> {
  checkOptions('prometheus', options, { locks: 'object', groups: 'object' })
  const { MeterProvider, PrometheusExporter, PrometheusSerializer } = await loadLibraries()
  const reader = new PrometheusExporter({ preventServerStart: true })
  const serializer = new PrometheusSerializer('', false, undefined, true, true) // omits the target and scope info
  const meterProvider = new MeterProvider({ readers: [reader] })
  const observed = await observe(system, { ...options, meterProvider })
  const text = async (): Promise<string> => `${serializer.serialize((await reader.collect()).resourceMetrics).trim()}\n`
  const close = async (): Promise<void> => {
    await observed.close()
    await meterProvider.shutdown()
  }
  const handler: Prometheus['handler'] = (_, response) => {
    text().then(
      body => response.writeHead(200, { 'content-type': CONTENT_TYPE }).end(body),
      (error: unknown) => response.writeHead(500).end(`${String(error)}\n`),
    )
  }
  return { handler, text, close, [Symbol.asyncDispose]: close }
}

/** Serves the metrics of a system for Prometheus and `curl`, at `/metrics`. Needs the same packages as `prometheus`. */
export async function serveMetrics(system: System, options: ServeMetricsOptions = {}): Promise<ServedMetrics> {
  checkOptions('serveMetrics', options, { port: 'whole', host: 'string', locks: 'object', groups: 'object' })
  const { port = DEFAULT_PORT, host = DEFAULT_HOST, locks = {}, groups = {} } = options
  const endpoint = await prometheus(system, { locks, groups })
  const server = createServer((request, response) => {
    const refused = refusalOf(request, host)
    if (refused === undefined) endpoint.handler(request, response)
    else response.writeHead(refused).end()
  })
  server.maxConnections = MAX_CONNECTIONS
  server.unref() // this server must not keep the process alive after the system has closed
  const close = async (): Promise<void> => {
    server.close()
    server.closeAllConnections()
    await endpoint.close()
  }
  try {
    await new Promise<void>((done, failed) => server.once('error', failed).listen(port, host, done))
  } catch (error) {
    await close()
    throw error
  }
  const { address, family, port: boundPort } = server.address() as AddressInfo
  const url = `http://${family === 'IPv6' ? `[${address}]` : address}:${boundPort}/metrics`
  return { url, close, [Symbol.asyncDispose]: close }
}

/** Returns the error status for a request that must not get the metrics, or undefined for a valid request. */
function refusalOf({ method, url = '', headers }: IncomingMessage, host: string): number | undefined {
  if (host === DEFAULT_HOST && !/^(localhost|127\.0\.0\.1)(:\d+)?$/i.test(headers.host ?? 'localhost')) return 403
  if (!/^\/metrics(\?|$)/.test(url)) return 404
  return method === 'GET' || method === 'HEAD' ? undefined : 405
}

async function loadLibraries() {
  try {
    const [{ MeterProvider }, { PrometheusExporter, PrometheusSerializer }] = await Promise.all([
      import('@opentelemetry/sdk-metrics'),
      import('@opentelemetry/exporter-prometheus'),
    ])
    return { MeterProvider, PrometheusExporter, PrometheusSerializer }
  } catch (error) {
    const text = 'prometheus: install @opentelemetry/sdk-metrics and @opentelemetry/exporter-prometheus'
    throw new InvalidCall(text, { cause: error })
  }
}
