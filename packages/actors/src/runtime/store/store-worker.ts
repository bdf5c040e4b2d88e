// The store's thread. It serves the calls of the node's other threads, each on its own port, and runs no code of users.
//
// Invariants:
// - A rewind is announced on all ports before the batch that has found it is answered.
// - The main thread is notified of each change of health, and only a login with a password function waits for it.
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import type { TroupeError } from '../../core/errors.ts'
import type { StoreDescription } from '../../store/description.ts'
import type { StoreHealth } from '../../store/health.ts'
import type { ProcessIdentity } from '../../store/process-tables.ts'
import type { ServiceCall } from '../../store/service.ts'
import { type NodeRegistry, openNodeRegistry } from '../../store/sql/node-registry.ts'
import { adoptTrust, type Trust } from '../modules/authorities.ts'
import type { ClockOrigin } from '../lanes/clock.ts'
import type { StoreReply, StoreRequest } from './port-connection.ts'
import { realService } from './real-service.ts'

export interface StoreTask extends Trust {
  readonly description: StoreDescription
  readonly identity: ProcessIdentity
  readonly origin: ClockOrigin
  readonly health: StoreHealth
  readonly hasPasswordFunction: boolean
}
/** A message of the main thread. */
export type StoreOrder =
  | { readonly kind: 'serve'; readonly port: MessagePort }
  | { readonly kind: 'password'; readonly password: string }
  | { readonly kind: 'passwordFailed'; readonly reason: string }
  | ({ readonly kind: 'refresh'; readonly password: string } & Trust)
  | { readonly kind: 'close' }
/** A message to the main thread. */
export type StoreNotice = { readonly kind: 'health'; readonly health: StoreHealth } | { readonly kind: 'needsPassword' }

adoptTrust()
const { description, identity, origin, health, hasPasswordFunction } = workerData as StoreTask
const main = parentPort!
const ports = new Set<MessagePort>()
/** The next answer of the password function. It serves all open requests, as some calls may never return. */
let nextPassword: PromiseWithResolvers<string> | undefined
let registry: NodeRegistry | undefined
const store = { ...description, ...(hasPasswordFunction && { password: requestPassword }) }
const service = realService(store, identity, origin, {
  health,
  onHealth: next => main.postMessage({ kind: 'health', health: next } satisfies StoreNotice),
  onRewound() {
    for (const port of ports) port.postMessage('rewound' satisfies StoreReply)
  },
})

function requestPassword(): Promise<string> {
  main.postMessage({ kind: 'needsPassword' } satisfies StoreNotice)
  nextPassword ??= Promise.withResolvers()
  return nextPassword.promise.finally(() => (nextPassword = undefined))
}

/** Serves a call of the hub, which makes them one at a time. */
async function callRegistry([method, ...args]: readonly unknown[]): Promise<unknown> {
  registry ??= await openNodeRegistry(store)
  return await Reflect.apply(registry[method as keyof NodeRegistry], registry, args)
}

function serve(port: MessagePort): void {
  ports.add(port)
  port.once('close', () => ports.delete(port))
  port.on('message', ([id, name, args]: StoreRequest) => {
    const answer = name === 'registry' ? callRegistry(args) : service.call(name as ServiceCall, args)
    answer.then(
      result => port.postMessage([id, result] satisfies StoreReply),
      ({ code, message }: TroupeError) => port.postMessage([id, undefined, { code, message }] satisfies StoreReply),
    )
  })
}

main.on('message', (order: StoreOrder) => {
  switch (order.kind) {
    case 'serve':
      return serve(order.port)
    case 'password':
      return nextPassword?.resolve(order.password)
    case 'passwordFailed':
      return nextPassword?.reject(new Error(order.reason))
    case 'refresh':
      process.env['PGPASSWORD'] = order.password
      return adoptTrust(order)
    case 'close':
      registry?.close()
      // In a worker, `exit` ends only this thread. An attempt to open the store may still be under way.
      return void service.close().finally(() => process.exit())
  }
})
