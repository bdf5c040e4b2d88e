// `inspect(system)` and `dashboard(system)`: an inspector for the program itself, and a server for people.
//
// Invariants:
// - Both end with their system.
// - A dashboard's file, by which the command line finds it, exists only while it listens.
import type { AddressInfo } from 'node:net'
import { Worker } from 'node:worker_threads'
import { InvalidCall, messageOf, SystemClosed } from '../core/errors.ts'
import { nameOf } from '../core/peers/thread-ids.ts'
import type { Inspector } from '../inspect/api.ts'
import { ClusterInspector, type Permissions } from '../inspect/inspector.ts'
import { publishDashboard } from './running.ts'
import { compileCache } from '../runtime/modules/compile-cache.ts'
import { archiveOptions } from '../runtime/modules/plug-and-play.ts'
import { onWorkerMessage } from '../runtime/modules/worker-messages.ts'
import { assertNotBundled } from '../runtime/offload/own-files.ts'
import type { SharedSystem } from '../runtime/threads/shared-system.ts'
import { gatewaysOf } from '../system/gateways.ts'
import { probePortOf } from '../system/health/probe-port.ts'
import type { System } from '../system/system.ts'
import type { ServerNotice, ServerTask } from './dashboard-worker.ts'
import { mount, mountPointOf } from './mount.ts'
import { type DashboardOptions, type InspectOptions, permissionsOf, serverSettingsOf } from './options.ts'

/** A running dashboard. It closes with its system. */
export interface Dashboard extends AsyncDisposable {
  /** The link to open in a browser. It holds the token, so keep it out of shared logs. */
  readonly url: string
  /** The secret that each request must have. */
  readonly token: string
  /** The port on which the dashboard listens. */
  readonly port: number
  /** Stops the server. The system runs on. */
  close(): Promise<void>
}

/**
 * Returns the inspector of a system and its whole cluster, for the program's own use: `(await
 * inspect(system)).view('nodes')`. It is read-only unless `actions` is set. Rejects with InvalidCall or SystemClosed.
 */
export async function inspect(system: System, options: InspectOptions = {}): Promise<Inspector> {
  const permissions = permissionsOf('inspect', options)
  const inspector = inspectorOf(system, permissions)
  await inspector.attach()
  return {
    // Watchers share a view, so each gets a copy.
    view: async (name, ...query) => structuredClone(await inspector.view(name, ...query)),
    act: (name, input) => inspector.act(name, input),
    logs: more => inspector.logs(more),
  }
}

/**
 * Serves the dashboard of a system and its whole cluster: `const { url } = await dashboard(system)`. `npx troupe` finds
 * it too. By default it listens on loopback, is read-only, and shows no state. One node of a cluster is enough. Rejects
 * with InvalidCall if an option is invalid or the port is taken, and with SystemClosed.
 *
 * An alert can link to `#/actors/NAME`, `#/keys/GROUP/KEY`, `#/runs/WORKFLOW/KEY`, `#/nodes/NAME` or `#/groups/NAME`. A
 * proxy may put the page under any path that ends in `/`. It must pass on the `Authorization` header, and must not
 * buffer the log's stream.
 */
export async function dashboard(system: System, options: DashboardOptions = {}): Promise<Dashboard> {
  const settings = serverSettingsOf(options)
  const shared = sharedOf('dashboard', system)
  const mountPoint =
    options.gateway === undefined ? undefined : mountPointOf(options.gateway, options.path ?? '/dashboard')
  assertNotBundled('dashboard')
  const server = new ServerThread({ shared, settings })
  const cleanups: (() => void)[] = []
  const { endpoints } = gatewaysOf(system)
  const close = (): Promise<void> => {
    endpoints.delete(endpoint)
    for (const cleanup of cleanups.splice(0)) cleanup()
    return server.close()
  }
  const endpoint = { close }
  endpoints.add(endpoint)
  try {
    const { address, port } = await server.listening
    if (!endpoints.has(endpoint)) throw new SystemClosed('dashboard: the system is closed')
    const { token } = settings
    const url = `http://${hostOf(address)}:${port}/`
    if (mountPoint !== undefined) cleanups.push(mount(mountPoint, shared, settings))
    cleanups.push(publish(shared, url, settings))
    return { url: `${url}#token=${encodeURIComponent(token)}`, token, port, close, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}

/** The inspectors of each system, by their permissions. They last as long as it does, so calls of `inspect` share them. */
const inspectors = new WeakMap<System, Map<string, ClusterInspector>>()

function inspectorOf(system: System, permissions: Permissions): ClusterInspector {
  const shared = sharedOf('inspect', system)
  const all = inspectors.get(system) ?? new Map<string, ClusterInspector>()
  const known = all.get(JSON.stringify(permissions))
  if (known !== undefined) return known
  const inspector = new ClusterInspector(shared, permissions)
  inspectors.set(system, all.set(JSON.stringify(permissions), inspector))
  gatewaysOf(system).endpoints.add({ close: async () => inspector.close() })
  return inspector
}

function sharedOf(call: string, system: System): SharedSystem {
  const port = typeof system === 'object' && system !== null ? probePortOf(system) : undefined
  if (port === undefined) throw new InvalidCall(`${call}: the first argument must be a system from createSystem()`)
  if (port.isClosing) throw new SystemClosed(`${call}: the system is closed`)
  return port.shared
}

/** Returns the host by which this machine reaches a server at `address`. */
function hostOf(address: string): string {
  if (address === '0.0.0.0' || address === '::') return '127.0.0.1'
  return address.includes(':') ? `[${address}]` : address
}

/** Lets the command line find the dashboard. A failure is only a warning, as its URL still works. */
function publish({ node, origin }: SharedSystem, url: string, settings: ServerTask['settings']): () => void {
  try {
    const { token, permissions } = settings
    const access = { url, token, allowsActions: permissions.actions, allowsState: permissions.state }
    const system = [process.pid, ...origin.at].join('-')
    const names = { cluster: node?.cluster ?? '', node: node === undefined ? 'local' : nameOf(node.id) }
    const program = { pid: process.pid, cwd: process.cwd(), program: process.argv[1] ?? '' }
    return publishDashboard({ ...access, system, ...names, ...program, startedAt: Date.now() })
  } catch (error) {
    process.emitWarning(`npx troupe will need the dashboard's URL and token: ${messageOf(error)}`, 'TroupeWarning')
    return () => {}
  }
}

/** The main thread's handle on the thread of the server. */
class ServerThread {
  readonly listening: Promise<AddressInfo>
  readonly #worker: Worker
  readonly #closed: Promise<void>

  constructor(task: ServerTask) {
    const url = new URL(`./dashboard-worker${import.meta.url.slice(import.meta.url.lastIndexOf('.'))}`, import.meta.url)
    const worker = new Worker(url, {
      workerData: task,
      execArgv: archiveOptions(),
      ...compileCache(),
      name: 'dashboard',
    })
    const listening = Promise.withResolvers<AddressInfo>()
    const closed = Promise.withResolvers<void>()
    const { host, port } = task.settings
    onWorkerMessage(worker, (notice: ServerNotice) => {
      if (notice.kind === 'listening') {
        worker.unref() // Its system decides how long the process lives.
        return listening.resolve(notice.address)
      }
      if (notice.kind === 'lingering') return closed.resolve()
      listening.reject(new InvalidCall(`dashboard: it cannot listen on ${host}, port ${port}: ${notice.message}`))
      void worker.terminate()
    })
    // The dashboard's failure must not end the program that it watches.
    worker.on('error', error => {
      listening.reject(error)
      process.emitWarning(`the dashboard has ended: ${messageOf(error)}`, 'TroupeWarning')
    })
    worker.once('exit', () => closed.resolve())
    this.#worker = worker
    this.listening = listening.promise
    this.#closed = closed.promise
  }

  close(): Promise<void> {
    this.#worker.ref()
    this.#worker.postMessage('close')
    return this.#closed
  }
}
