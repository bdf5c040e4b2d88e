// Extracts the URL of a definition's module from the `import.meta` or `{ url }` that its author passes.
//
// Invariant: `import()` accepts the result on any thread, and all definitions of one module get the same result.
import { InvalidCall } from '../errors.ts'
import { moduleUrl } from './evaluations.ts'

/** Identifies a module: `import.meta`, or `{ url: pathToFileURL(__filename) }` in CommonJS. */
export type Module = ImportMeta | { readonly url: string | URL }

/** Returns the module's URL. If `module` has none, throws an InvalidCall with the text `otherwise` and a hint. */
export function urlOfModule(module: unknown, otherwise: string): string {
  const url = (module as { url?: unknown } | undefined)?.url
  if (typeof url === 'string' || url instanceof URL) return moduleUrl({ url })
  throw new InvalidCall(
    `${otherwise}. In CommonJS, pass { url: pathToFileURL(__filename) } instead of import.meta; under webpack, { url: import.meta.url }`,
  )
}
