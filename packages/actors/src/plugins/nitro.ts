// `@troupe/actors/nitro`: the module for Nitro, the server of Nuxt and TanStack Start. It serves versions 2 and 3.
//
// Invariant: threads load chunks of Nitro's own build, so handlers have its auto-imports, virtual modules and runtime
// config. Only where Vite serves the modules in development is there no build.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { MONOREPO_NAME, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { endPrerendering, markBuild } from '../runtime/modules/build-mark.ts'
import { shareToolSettings } from '../runtime/modules/tool-settings.ts'
import { behaviorChunks, type Chunk, prepend, throwOnThreads } from './behavior-chunks.ts'
import { hiddenPeers } from './hidden-peers.ts'
import { loadEntriesAtStart, type StartingNitro } from './nitro-start.ts'
import { assertNitroIsSupported } from './nitro-version.ts'

interface NitroOptions {
  readonly dev: boolean
  readonly rootDir: string
  readonly alias: Record<string, string>
  inlineDynamicImports?: boolean
  rollupConfig?: { plugins?: unknown; output?: { manualChunks?: unknown } }
  /** Only version 2 has these two. */
  readonly externals?: { traceInclude?: string[] }
  esbuild?: { options?: { supported?: object } }
  /** Only version 3 has these two. */
  traceDeps?: (string | RegExp)[]
  traceOpts?: { hooks?: { traceStart?: (files: string[]) => unknown } }
}

type Nitro = StartingNitro & { options: NitroOptions; hooks?: { hook(name: string, listener: () => void): void } }

/** The module that creates Nitro's application, and runs its plugins. */
const NITRO_APP = /[\\/]nitro[^\\/]*[\\/]dist[\\/]runtime[\\/]internal[\\/]app\.mjs$/
const IMPORTS_APP =
  "it imports Nitro's application, whose plugins each thread would run again. In behaviors and their imports, do without useNitroApp, cached functions and imports from 'nitropack/runtime'; the auto-imported useRuntimeConfig works"
/** Each entry chunk stores its URL in one of these globals, from which Nitro finds the public files. */
const ENTRY_URL = /(?<=globalThis\.(?:_importMeta_|__nitro_main__) ?)=(?= ?(?:\{|import\.meta))/

/**
 * The module for nuxt.config.ts: `nitro: { modules: [troupe()] }`. It gives each file with behaviors a chunk of its
 * own, and adds the files of Troupe's threads to the output. With Nitro's plugin for Vite, use `@troupe/actors/vite`.
 */
export function troupe(): { name: string; setup(nitro: object): void } {
  return { name: 'troupe', setup }
}

function setup(nitro: Nitro): void {
  const { options } = nitro
  nitro.hooks?.hook('prerender:done', endPrerendering)
  // Threads start from these files by computed names, which Nitro's tracing cannot follow.
  const entries = globSync('{*worker,start-*}.js', { cwd: import.meta.dirname })
  const threadFiles = [...entries.map(file => join(import.meta.dirname, file)), ...hiddenPeers(options.rootDir)]
  const config = (options.rollupConfig ??= {})
  const buildStart = (): void => {
    // `nuxt preview` sets this module up too, and then starts the real server.
    if (!options.dev) markBuild()
    // In development, the pages of Nuxt import behaviors through Vite, and threads load the sources of those.
    if (options.externals !== undefined)
      shareToolSettings({ root: options.rootDir, aliases: Object.entries(options.alias) })
  }
  const plugin = { name: 'troupe:nitro', buildStart, ...behaviorChunks(adaptThreadChunk) }
  config.plugins = [plugin, config.plugins ?? []].flat()
  options.inlineDynamicImports = false
  if (options.externals === undefined && !options.dev) {
    assertNitroIsSupported(options.rootDir)
    loadEntriesAtStart(nitro)
  }
  if (options.externals === undefined) return traceInVersion3(options, threadFiles)
  ;(options.externals.traceInclude ??= []).push(...threadFiles)
  Object.assign(plugin, {
    resolveId: (id: string) => (threadFiles.includes(id) ? { id, external: true } : undefined),
    // Nitro's index has only re-exports, so its chunk does not matter.
    onLog: (_: string, { code, reexporter = '' }: { code?: string; reexporter?: string }) =>
      code !== 'CYCLIC_CROSS_CHUNK_REEXPORT' || !reexporter.endsWith('dist/runtime/index.mjs'),
  })
  // By default all of Nitro's runtime is one chunk, so `useRuntimeConfig` would come with the server.
  ;(config.output ??= {}).manualChunks ??= () => undefined
  // For Nitro's default target, esbuild would turn `import.meta` into an empty object.
  const compilerOptions = ((options.esbuild ??= {}).options ??= {})
  compilerOptions.supported = { ...compilerOptions.supported, 'import-meta': true }
}

/** Version 3 bundles each package that is not listed. */
function traceInVersion3(options: NitroOptions, threadFiles: readonly string[]): void {
  ;(options.traceDeps ??= []).push(new RegExp([...TROUPE_PACKAGES, MONOREPO_NAME].join('|')))
  const hooks = ((options.traceOpts ??= {}).hooks ??= {})
  const { traceStart } = hooks
  hooks.traceStart = files => {
    files.push(...threadFiles)
    return traceStart?.(files)
  }
}

function adaptThreadChunk(code: string, { moduleIds }: Chunk): string {
  const adapted = code.replace(ENTRY_URL, '??=')
  return moduleIds.some(id => NITRO_APP.test(id)) ? prepend(throwOnThreads(IMPORTS_APP), adapted) : adapted
}
