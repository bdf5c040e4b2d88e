// The queries of a store as plain data. A thread's client, the service and a simulated connection only pass them on.
//
// Invariant: none of those layers lists the queries. A method that is added to the contract does not compile until this
// file has it, and then reaches the store through all of them.
import type { StateStore } from './contract.ts'
import type { IndexStore } from './index-contract.ts'

/** For `index`, the first argument is the name of a method of `IndexStore`. */
export type StoreQuery = Exclude<keyof StateStore, 'info' | 'processes' | 'exchange' | 'sweep' | 'expire' | 'close'>

/** The duration of a long read grows with the store, and so says nothing about its health. */
const QUERIES: Readonly<Record<StoreQuery, 'read' | 'long read' | 'write'>> = {
  index: 'long read',
  rows: 'read',
  keys: 'long read',
  peek: 'read',
  groups: 'long read',
  counts: 'long read',
  statistics: 'long read',
  messages: 'long read',
  retry: 'write',
  discard: 'write',
}
const INDEX_WRITES: readonly (keyof IndexStore)[] = ['reset', 'renew', 'scan', 'repair', 'expire']
const INDEX_METHODS: readonly (keyof IndexStore)[] = [
  'status',
  'find',
  'count',
  'findChecked',
  'countChecked',
  'fields',
  'read',
  ...INDEX_WRITES,
]

export const isQuery = (name: string): name is StoreQuery => Object.hasOwn(QUERIES, name)
export const mayTakeLong = (name: StoreQuery): boolean => QUERIES[name] === 'long read'

export function isWrite(name: StoreQuery, [method]: readonly unknown[]): boolean {
  return name === 'index' ? INDEX_WRITES.includes(method as keyof IndexStore) : QUERIES[name] === 'write'
}

export function runQuery<T>(store: StateStore, name: StoreQuery, args: readonly unknown[]): Promise<T> {
  if (name !== 'index') return Reflect.apply(store[name], store, args)
  return Reflect.apply(store.index[args[0] as keyof IndexStore], store.index, args.slice(1))
}

/** The base class of a layer that hands each query to its `forward`. */
export abstract class QueryForwarder implements Pick<StateStore, StoreQuery> {
  readonly index: IndexStore = Object.fromEntries(
    INDEX_METHODS.map(method => [method, (...args: unknown[]) => this.forward('index', [method, ...args])]),
  ) as unknown as IndexStore
  readonly rows: StateStore['rows'] = (...args) => this.forward('rows', args)
  readonly keys: StateStore['keys'] = (...args) => this.forward('keys', args)
  readonly peek: StateStore['peek'] = (...args) => this.forward('peek', args)
  readonly groups: StateStore['groups'] = (...args) => this.forward('groups', args)
  readonly counts: StateStore['counts'] = (...args) => this.forward('counts', args)
  readonly statistics: StateStore['statistics'] = (...args) => this.forward('statistics', args)
  readonly messages: StateStore['messages'] = (...args) => this.forward('messages', args)
  readonly retry: StateStore['retry'] = (...args) => this.forward('retry', args)
  readonly discard: StateStore['discard'] = (...args) => this.forward('discard', args)

  protected abstract forward<T>(name: StoreQuery, args: readonly unknown[]): Promise<T>
}
