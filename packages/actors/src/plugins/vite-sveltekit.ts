// Gives threads the values that a built SvelteKit server gets when it starts: `$env/dynamic/*`, `$app/env/*`, `building`
// and `assets`. SvelteKit passes them to setters, which only the main thread calls. So each setter records its
// arguments for the threads that start later, and these repeat the call.
//
// Invariant: the output gains code, and no value.

const MODULE_OF_KIT = /@sveltejs\/kit\/|__sveltekit\/|\/env\/config\.js$/
const SETTER = /(?<=^\s*export function )set_(private_env|public_env|env|building|prerendering|assets)(?=\()/gm
const TOO_EARLY =
  "this thread has started before SvelteKit has read its variables, so handlers lack them. Start the system in the hook 'init' of hooks.server.ts, or later"

/** Returns the new code of a module of the server's build, or undefined if it has no setters of SvelteKit. */
export function sharingSetters(code: string, id: string): string | undefined {
  const setters = MODULE_OF_KIT.test(id) ? code.match(SETTER) : null
  return setters?.reduce((all, name) => all + sharing(name), code)
}

function sharing(setter: string): string {
  const isRequired = setter === 'set_env' || setter === 'set_private_env'
  return `
;{
  const threads = globalThis.process?.getBuiltinModule?.('node:worker_threads'), set = ${setter}
  if (threads?.workerData?.['troupe:host']) {
    const recorded = threads.getEnvironmentData('troupe:${setter}')
    if (recorded) set(...JSON.parse(recorded))
    ${isRequired ? `else process.emitWarning(${JSON.stringify(TOO_EARLY)}, 'TroupeWarning')` : ''}
  }
  ${setter} = (...values) => (threads?.setEnvironmentData('troupe:${setter}', JSON.stringify(values)), set(...values))
}`
}
