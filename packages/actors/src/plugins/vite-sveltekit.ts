// Gives threads the values that a built SvelteKit server gets when it starts: `$env/dynamic/*`, `$app/env/*`, `building`
// and `assets`. SvelteKit passes them to setters, which only the main thread calls. So each setter records its
// arguments for the threads that start later, and these repeat the call.
//
// Invariant: the output gains code, and no value.
import { throwOnThreads } from './behavior-chunks.ts'

const MODULE_OF_KIT = /@sveltejs\/kit\/|__sveltekit\/|\/env\/config\.js$/
const SETTER = /(?<=^\s*export function )set_(private_env|public_env|env|building|prerendering|assets)(?=\()/gm
const IMPORTS_ENV = /\b(?:from|import)[\s(]*['"](\$(?:app\/env|env\/dynamic)\/(?:private|public))['"]/
const TOO_EARLY =
  "this thread has started before SvelteKit has read its variables, so handlers lack them. Start the system in the hook 'init' of hooks.server.ts, or later"

/** The first statement of `read` in `$app/server`. Its setter takes a function of the adapter, which no thread can get. */
const START_OF_READ = `__SVELTEKIT_TRACK__('$app/server:read')`
const NO_READ = "read() of $app/server works only in routes. In a handler, import the file with '?raw' or '?inline'"

/** Returns the new code of the module with `read`, whose own error on a thread would blame the adapter. */
export function refuseReadOnThreads(code: string, id: string): string | undefined {
  if (!MODULE_OF_KIT.test(id) || !code.includes(START_OF_READ)) return undefined
  return code.replace(START_OF_READ, start => throwOnThreads(NO_READ) + start)
}

export class SvelteKitSetters {
  /** By id: the module with variables that a module imports. */
  readonly #imported = new Map<string, string>()
  #hasEnvSetter = false

  /** Returns the new code of a module of the server's build, or undefined if it has no setters of SvelteKit. */
  share(code: string, id: string): string | undefined {
    const imported = IMPORTS_ENV.exec(code)?.[1]
    if (imported !== undefined) this.#imported.set(id, imported)
    const setters = MODULE_OF_KIT.test(id) ? code.match(SETTER) : null
    this.#hasEnvSetter ||= setters?.some(isForPrivateEnv) === true
    return setters?.reduce((all, name) => all + sharing(name), code)
  }

  /** Warns, once, if threads load one of these modules, and SvelteKit sets its variables in an unknown way. */
  checkThreadModules(ids: readonly string[]): void {
    const id = ids.find(one => this.#imported.has(one))
    if (id === undefined || this.#hasEnvSetter) return
    const text = `with this version of SvelteKit, ${this.#imported.get(id)} is empty in handlers. Update Troupe, or read process.env in ${id}`
    process.emitWarning(text, 'TroupeWarning')
    this.#imported.clear()
  }
}

const isForPrivateEnv = (setter: string): boolean => setter === 'set_env' || setter === 'set_private_env'

function sharing(setter: string): string {
  return `
;{
  const threads = globalThis.process?.getBuiltinModule?.('node:worker_threads'), set = ${setter}
  if (threads?.workerData?.['troupe:host']) {
    const recorded = threads.getEnvironmentData('troupe:${setter}')
    if (recorded) set(...JSON.parse(recorded))
    ${isForPrivateEnv(setter) ? `else process.emitWarning(${JSON.stringify(TOO_EARLY)}, 'TroupeWarning')` : ''}
  }
  ${setter} = (...values) => (threads?.setEnvironmentData('troupe:${setter}', JSON.stringify(values)), set(...values))
}`
}
