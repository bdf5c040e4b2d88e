// The entry point of the dashboard's thread, which runs its HTTP server. It loads no code of users, so the dashboard
// answers while any thread of the program is blocked.
//
// Invariant: on `close` it stops listening at once, and ends when the running actions have been answered.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'
import { messageOf } from '../core/errors.ts'
import { writeAnswer } from '../http/answer.ts'
import { NodeIncoming } from '../http/incoming.ts'
import { ClusterInspector } from '../inspect/inspector.ts'
import type { SharedSystem } from '../runtime/threads/shared-system.ts'
import type { ServerSettings } from './options.ts'
import { Routes } from './routes.ts'

export interface ServerTask {
  readonly shared: SharedSystem
  readonly settings: ServerSettings
}
/** `lingering`: the server has closed, but stays to answer an action that waits for the system's close. */
export type ServerNotice =
  | { readonly kind: 'listening'; readonly address: AddressInfo }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'lingering' }

const MAX_CONNECTIONS = 256
/** How long a client may take to send its request. */
const REQUEST_TIMEOUT_MS = 10_000
/** How long a closing server waits for its responses, before the system's close goes on without it. */
const CLOSE_GRACE_MS = 500

async function respond(routes: Routes, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const incoming = new NodeIncoming(request, response)
  const [path = '', query] = incoming.target.slice(1).split('?', 2)
  writeAnswer(await routes.answer(incoming, path, query), response)
}

async function serve({ shared, settings }: ServerTask): Promise<void> {
  const port = parentPort!
  const notify = (notice: ServerNotice): void => port.postMessage(notice)
  const inspector = new ClusterInspector(shared, settings.permissions)
  const routes = new Routes(inspector, settings)
  const actions = new Set<Promise<unknown>>()
  const timeouts = {
    requestTimeout: REQUEST_TIMEOUT_MS,
    headersTimeout: REQUEST_TIMEOUT_MS,
    connectionsCheckingInterval: 5_000,
  }
  const server = createServer(timeouts, (request, response) => {
    if (request.url!.startsWith('/api/actions/')) {
      const answered: Promise<unknown> = new Promise(done => response.once('close', done)).then(() =>
        actions.delete(answered),
      )
      actions.add(answered)
    }
    void respond(routes, request, response)
  })
  server.maxConnections = MAX_CONNECTIONS
  const closing = once(port, 'message')
  try {
    await once(server.listen(settings.port, settings.host), 'listening')
  } catch (error) {
    return notify({ kind: 'failed', message: messageOf(error) })
  }
  await inspector.attach().catch(() => {}) // the system is closing
  notify({ kind: 'listening', address: server.address() as AddressInfo })

  await closing
  server.close()
  inspector.close()
  setTimeout(() => notify({ kind: 'lingering' }), CLOSE_GRACE_MS)
  await Promise.all(actions)
  process.exit() // ends only this thread
}

void serve(workerData as ServerTask)
