// A thread's connection to the store's thread. Calls go over a port of their own, and never pass the main thread. That
// only hands out the ports, over a second channel: one for each store thread that it starts.
//
// Invariants:
// - A call that is open when its port closes fails as `store-unavailable`. Later calls wait for the next port.
// - No port keeps the process alive.
import { AsyncResource } from 'node:async_hooks'
import { setImmediate } from 'node:timers'
import type { MessagePort } from 'node:worker_threads'
import type { StoreConnection } from '../../core/platform.ts'
import { storeError, StoreUnavailable } from '../../store/errors.ts'

/** What a thread needs to reach the store, as plain data. */
export interface StoreAccess extends Pick<StoreConnection, 'lanes' | 'isInDataDir' | 'file'> {
  /** The channel to the main thread. Any message on it requests the store, and each message from it is a port. */
  readonly control: MessagePort
}

export type StoreRequest = readonly [id: number, name: string, args: readonly unknown[]]
export type StoreReply =
  | readonly [id: number, result: unknown]
  | readonly [id: number, result: undefined, error: { readonly code: string; readonly message: string }]
  | 'rewound'

/** The part of a connection that is the same on all real threads. */
export abstract class NodeConnection implements StoreConnection {
  readonly lanes: number
  readonly isInDataDir: boolean
  readonly file: string | undefined
  onRewound: () => void = () => {}
  /** A batch serves many callers, so it must not run in the async context, and the trace, of the first one. */
  readonly defer: (run: () => void) => void = AsyncResource.bind((run: () => void) => void setImmediate(run))

  constructor({ lanes, isInDataDir, file }: Omit<StoreAccess, 'control'>) {
    this.lanes = lanes
    this.isInDataDir = isInDataDir
    this.file = file
  }
  uniqueId(): string {
    return crypto.randomUUID() // The global loads `node:crypto` only when it is used.
  }
  abstract call(name: string, args: readonly unknown[]): Promise<unknown>
}

export class PortConnection extends NodeConnection {
  readonly #control: MessagePort
  readonly #open = new Map<number, PromiseWithResolvers<unknown>>()
  #unsent: StoreRequest[] = []
  #port: MessagePort | undefined
  #lastId = 0
  #isClosed = false

  constructor(access: StoreAccess) {
    super(access)
    this.#control = access.control
  }

  call(name: string, args: readonly unknown[]): Promise<unknown> {
    if (this.#isClosed) return Promise.reject(new StoreUnavailable('the store is closed'))
    if (this.#lastId === 0) this.#requestPorts()
    const request: StoreRequest = [++this.#lastId, name, args]
    const call = Promise.withResolvers<unknown>()
    this.#open.set(this.#lastId, call)
    if (this.#port === undefined) this.#unsent.push(request)
    else this.#send(this.#port, request)
    return call.promise
  }

  close(): void {
    this.#isClosed = true
    this.#control.close()
    this.#disconnect('the store is closed')
  }

  #requestPorts(): void {
    this.#control.on('message', (port: MessagePort) => this.#connect(port)).unref()
    this.#control.postMessage(undefined)
  }

  #connect(port: MessagePort): void {
    const ended = (): void => this.#disconnect("the store's thread has ended")
    if (this.#port !== undefined) ended()
    this.#port = port
    port.on('message', (reply: StoreReply) => this.#receive(reply))
    port.once('close', () => this.#port === port && ended())
    port.unref()
    for (const request of this.#unsent.splice(0)) this.#send(port, request)
  }

  #disconnect(reason: string): void {
    this.#port?.close()
    this.#port = undefined
    this.#unsent = []
    for (const { reject } of this.#open.values()) reject(new StoreUnavailable(reason))
    this.#open.clear()
  }

  #send(port: MessagePort, request: StoreRequest): void {
    try {
      port.postMessage(request)
    } catch (error) {
      this.#receive([request[0], undefined, { code: 'invalid-call', message: (error as Error).message }])
    }
  }

  #receive(reply: StoreReply): void {
    if (reply === 'rewound') return this.onRewound()
    const [id, result, error] = reply
    const call = this.#open.get(id)
    this.#open.delete(id)
    if (error === undefined) call?.resolve(result)
    else call?.reject(storeError(error.code, error.message))
  }
}
