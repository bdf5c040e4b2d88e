// Updates the named imports of Node's modules, after one of their exports has been replaced.
import * as timers from 'node:timers'
import * as timerPromises from 'node:timers/promises'

/** Makes named imports of Node's modules see patched exports, except fake timers, which would outlive their test. */
export function syncPatchedBuiltinExports(): void {
  const modules = [timers, timerPromises] as unknown as { readonly default: object }[]
  const fakes = modules.flatMap(({ default: exports, ...imports }) =>
    Object.entries(imports)
      .map(([name, imported]) => ({ exports, name, imported, fake: Reflect.get(exports, name) as unknown }))
      .filter(({ imported, fake }) => imported !== fake),
  )
  for (const { exports, name, imported } of fakes) Reflect.set(exports, name, imported)
  process.getBuiltinModule('node:module').syncBuiltinESMExports()
  for (const { exports, name, fake } of fakes) Reflect.set(exports, name, fake)
}
