// The hooks for Rollup, Rolldown and Vite that give each file with behaviors a chunk of its own.
//
// Invariant: a thread runs no chunk of the application that behaviors do not import. If a second bundler merges such a
// chunk with a behavior, a thread that runs it warns. It does not fail, as that code may have no side effects.
import { posix, relative } from 'node:path'
import { SCRIPT } from '../runtime/modules/application-files.ts'
import { hostMark, MERGE_HOOK } from '../runtime/modules/host-mark.ts'
import { seemsToDeclare, seemsToDefine } from './defining-source.ts'

export interface Chunk {
  readonly fileName: string
  readonly isEntry: boolean
  readonly moduleIds: readonly string[]
  readonly imports: readonly string[]
  readonly dynamicImports: readonly string[]
}
export interface PluginContext {
  /** Only Vite has environments. */
  readonly environment?: { readonly mode: string; readonly config: { readonly consumer: string } }
  emitFile(file: { type: 'chunk'; id: string; preserveSignature: 'allow-extension' }): string
}
interface Hooks {
  transform(this: PluginContext, code: string, id: string): void
  readonly renderChunk: object
}
type Chunks = Readonly<Record<string, Chunk>>

/** Tools put their output into folders such as node_modules/.nitro, which are no packages. */
const IN_PACKAGE = /[\\/]node_modules[\\/][^.]/
/** In a path from a behavior: a folder such as .svelte-kit. A second bundler may put shared helpers beside its files. */
const GENERATED = /[\\/]\.[^.]/

/** Puts a statement in front of a chunk's code, but behind `'use strict'`. The lines stay where they are. */
export const prepend = (statement: string, code: string): string =>
  code.replace(/^(#!.*\n)?((\s|\/\/.*\n|\/\*([^*]|\*(?!\/))*\*\/)*['"]use strict['"];)?/, start => start + statement)

const IS_THREAD = `globalThis.process?.getBuiltinModule?.('node:worker_threads').workerData?.['${Object.keys(hostMark)[0]}']`
/** Returns a statement that throws on Troupe's threads, and does nothing on the server's own. */
export const throwOnThreads = (text: string): string => `if (${IS_THREAD}) throw new Error(${JSON.stringify(text)});`

const isOfApplication = (id: string): boolean => SCRIPT.test(id) && !id.startsWith('\0') && !IN_PACKAGE.test(id)
export const isServerBuild = ({ environment }: PluginContext): boolean =>
  environment === undefined || (environment.mode === 'build' && environment.config.consumer !== 'client')

/** Returns the hooks. `onThreadChunk` gets the code of each chunk that threads load, and returns what replaces it. */
export function behaviorChunks(onThreadChunk: (code: string, chunk: Chunk) => string = code => code): Hooks {
  const defining = new Set<string>()
  /** The files that declare a system. They start nothing on a thread, so a merge with them does no harm. */
  const declaring = new Set<string>()
  const mustRunOnce = (id: string): boolean =>
    isOfApplication(id) && !declaring.has(id) && !GENERATED.test(relative(defining.values().next().value!, id))
  return {
    transform(this: PluginContext, code: string, id: string): void {
      if (!isServerBuild(this) || !isOfApplication(id)) return
      if (seemsToDeclare(code)) declaring.add(id)
      if (!seemsToDefine(code)) return
      defining.add(id)
      this.emitFile({ type: 'chunk', id, preserveSignature: 'allow-extension' })
    },
    renderChunk: {
      order: 'post',
      handler(this: PluginContext, code: string, chunk: Chunk, _: object, { chunks }: { chunks: Chunks }) {
        const roots = Object.values(chunks).filter(({ moduleIds }) => moduleIds.some(id => defining.has(id)))
        if (!isServerBuild(this) || roots.length === 0) return undefined
        if (withImports(roots, chunks).has(chunk.fileName)) return { code: onThreadChunk(code, chunk), map: null }
        const needsGuard = !seemsToDefine(code) && chunk.moduleIds.some(mustRunOnce)
        const guarded = needsGuard ? prepend(`globalThis.${MERGE_HOOK}?.();`, code) : code
        return { code: chunk.isEntry ? guarded + splitPoints(roots, chunk) : guarded, map: null }
      },
    },
  }
}

function withImports(roots: readonly Chunk[], chunks: Chunks): Set<string> {
  const names = new Set(roots.map(({ fileName }) => fileName))
  for (const name of names)
    for (const imported of [chunks[name]?.imports ?? [], chunks[name]?.dynamicImports ?? []].flat()) names.add(imported)
  return names
}

/** A second bundler starts from the server's entry alone. It keeps a chunk apart if that entry imports it lazily. */
function splitPoints(roots: readonly Chunk[], entry: Chunk): string {
  const paths = roots.map(({ fileName }) => `./${posix.relative(posix.dirname(entry.fileName), fileName)}`)
  return `\nif (globalThis.__troupe_never__) { ${paths.map(path => `import(${JSON.stringify(path)})`).join('; ')} }\n`
}
