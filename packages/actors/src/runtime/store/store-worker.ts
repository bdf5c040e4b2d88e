// The store's thread. It serves the calls of the node's other threads, each on its own port, and runs no code of users.
//
// Invariants:
// - A rewind is announced on all ports before the batch that has found it is answered.
// - The main thread is notified of each change of health, and nothing here waits for it.
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import type { TroupeError } from '../../core/errors.ts'
import type { StoreDescription } from '../../store/description.ts'
import type { StoreHealth } from '../../store/health.ts'
import type { ServiceCall } from '../../store/service.ts'
import type { StoreReply, StoreRequest } from './port-connection.ts'
import { realService } from './real-service.ts'

export interface StoreTask {
  readonly description: StoreDescription
  readonly health: StoreHealth
}
/** A message of the main thread: the port of a thread to serve, or the order to end. */
export type StoreOrder = MessagePort | 'close'

const { description, health } = workerData as StoreTask
const main = parentPort!
const ports = new Set<MessagePort>()
const service = realService(description, {
  health,
  onHealth: next => main.postMessage(next),
  onRewound() {
    for (const port of ports) port.postMessage('rewound' satisfies StoreReply)
  },
})

function serve(port: MessagePort): void {
  ports.add(port)
  port.once('close', () => ports.delete(port))
  port.on('message', ([id, name, args]: StoreRequest) => {
    service.call(name as ServiceCall, args).then(
      result => port.postMessage([id, result] satisfies StoreReply),
      ({ code, message }: TroupeError) => port.postMessage([id, undefined, { code, message }] satisfies StoreReply),
    )
  })
}

main.on('message', (order: StoreOrder) => {
  // In a worker, `exit` ends only this thread. An attempt to open the store may still be under way.
  if (order === 'close') void service.close().finally(() => process.exit())
  else serve(order)
})
