// Reads what the language hides: the variables of a closure, the parts of a bound function, and private fields.
//
// Invariant: it talks to V8's inspector within this thread. That opens no port, and never pauses.
import type { Runtime, Session } from 'node:inspector'

/** The inspector can reach an object only through a global, which exists for one call. */
const GLOBAL_NAME = 'troupe:internals'

const scriptUrls = new Map<string, string>()

/** Only the debugger knows the files of scripts. It lists them all when it is turned on, which is for a moment. */
export function urlOfScript(id: string): string {
  if (scriptUrls.has(id)) return scriptUrls.get(id)!
  const session = new (process.getBuiltinModule('node:inspector').Session)()
  session.connect()
  session.on('Debugger.scriptParsed', ({ params }) => scriptUrls.set(params.scriptId, params.url))
  session.post('Debugger.enable')
  session.post('Debugger.setSkipAllPauses', { skip: true })
  // V8 discards its counters of coverage when the debugger is turned off.
  if (!mayMeasureCoverage()) session.disconnect()
  return scriptUrls.get(id) ?? ''
}

function mayMeasureCoverage(): boolean {
  const vitest = Reflect.get(globalThis, '__vitest_worker__') as { config?: { coverage?: { enabled?: boolean } } }
  return Boolean(process.env['NODE_V8_COVERAGE'] || process.env['JEST_WORKER_ID'] || vitest?.config?.coverage?.enabled)
}

export class Internals {
  readonly #session: Session
  /** Carries values to the inspector and back. */
  readonly #box: { value?: unknown } = {}
  readonly #boxId: string | undefined
  readonly #cache = new Map<object, ReadonlyMap<string, unknown>>()

  /** Throws on Bun and Deno, if Node.js was built without the inspector, or its permissions forbid it. */
  constructor() {
    this.#session = new (process.getBuiltinModule('node:inspector').Session)()
    this.#session.connect()
    // Under a test runner, `globalThis` may be that of another context than the inspector's.
    const global = process.getBuiltinModule('node:vm').runInThisContext('globalThis') as object
    Reflect.set(global, GLOBAL_NAME, this.#box)
    try {
      this.#boxId = this.#post('evaluate', { expression: `globalThis['${GLOBAL_NAME}']` }).result.objectId
    } catch (error) {
      this.close()
      throw error
    } finally {
      Reflect.deleteProperty(global, GLOBAL_NAME)
    }
  }

  /** Returns the hidden properties of a value by their names, such as `[[Scopes]]` or `#cents`. */
  of(value: object): ReadonlyMap<string, unknown> {
    if (!this.#cache.has(value)) this.#cache.set(value, this.#read(value))
    return this.#cache.get(value)!
  }

  /** Returns the variables of each scope around a function, from the innermost to the last before the global one. */
  scopesOf(closure: object): Readonly<Record<string, unknown>>[] {
    const scopes = this.of(closure).get('[[Scopes]]') as ArrayLike<{ object: Record<string, unknown> }> | undefined
    return Array.from(scopes ?? [], ({ object }) => object).slice(0, -1)
  }

  scriptOf(closure: object): string | undefined {
    return (this.of(closure).get('[[FunctionLocation]]') as { scriptId: string } | undefined)?.scriptId
  }

  close(): void {
    this.#session.disconnect()
  }

  #read(value: object): Map<string, unknown> {
    this.#box.value = value
    const { objectId } = this.#callOnBox('function () { return this.value }')
    const { internalProperties = [], privateProperties = [] } = this.#post<
      Partial<Record<string, Runtime.InternalPropertyDescriptor[]>>
    >('getProperties', { objectId, ownProperties: true })
    const hidden = [...internalProperties, ...privateProperties]
    this.#callOnBox(
      'function (...values) { this.value = values }',
      hidden.map(property => property.value ?? {}),
    )
    return new Map(hidden.map(({ name }, at) => [name, (this.#box.value as unknown[])[at]]))
  }

  #callOnBox(functionDeclaration: string, values: Runtime.CallArgument[] = []): Runtime.RemoteObject {
    return this.#post('callFunctionOn', { objectId: this.#boxId, functionDeclaration, arguments: values }).result
  }

  /** A session of the same thread answers before `post` returns. */
  #post<T = { result: Runtime.RemoteObject }>(method: string, parameters: object): T {
    let outcome: unknown
    this.#session.post(`Runtime.${method}`, parameters, (error, answer) => (outcome = error ?? answer))
    if (outcome instanceof Error) throw outcome
    if (outcome === undefined) throw new Error('this runtime lacks the inspector of Node.js')
    return outcome as T
  }
}
