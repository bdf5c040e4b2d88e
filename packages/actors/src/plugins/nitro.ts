// `@troupe/actors/nitro`: the module for Nitro, the server of Nuxt. Nitro bundles with Rollup, also in development.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { isInstalled, SCRIPT } from '../runtime/modules/application-files.ts'
import { markBuild } from '../runtime/modules/build-mark.ts'
import { shareToolSettings } from '../runtime/modules/tool-settings.ts'
import { seemsToDefine } from './defining-source.ts'

interface Nitro {
  readonly options: {
    readonly dev: boolean
    readonly alias: Record<string, string>
    esbuild?: { options?: { supported?: object } }
    readonly externals: { traceInclude?: string[] }
  }
  readonly hooks: { hook(name: 'rollup:before', listener: (nitro: Nitro, config: { plugins: object[] }) => void): void }
}
interface OutputOptions {
  readonly manualChunks?: (id: string, meta: object) => string | undefined
}

/**
 * The module for nuxt.config.ts: `nitro: { modules: [troupe()] }`. It gives the files with behaviors a chunk of their
 * own, and adds the files of Troupe's threads to the output. In development, threads load the sources.
 */
export function troupe(): { name: string; setup(nitro: object): void } {
  return { name: 'troupe', setup }
}

function setup({ options, hooks }: Nitro): void {
  if (!options.dev) markBuild()
  // For Nitro's default target, esbuild would turn `import.meta` into an empty object.
  const compilerOptions = ((options.esbuild ??= {}).options ??= {})
  compilerOptions.supported = { ...compilerOptions.supported, 'import-meta': true }
  // Threads start from these files by computed names, which Nitro's tracing cannot follow.
  const threadFiles = globSync('{*worker,start-*}.js', { cwd: import.meta.dirname }).map(file =>
    join(import.meta.dirname, file),
  )
  ;(options.externals.traceInclude ??= []).push(...threadFiles)
  hooks.hook('rollup:before', (_, { plugins }) => {
    shareToolSettings({ root: process.cwd(), aliases: Object.entries(options.alias) })
    plugins.unshift(options.dev ? pointingToSources() : separatingBehaviors(threadFiles))
  })
}

const defines = (code: string, id: string): boolean => SCRIPT.test(id) && !isInstalled(id) && seemsToDefine(code)

/** The bundle for development is one file, which also starts the server. */
function pointingToSources(): object {
  return {
    name: 'troupe',
    transform(code: string, id: string): object | undefined {
      if (!defines(code, id)) return undefined
      const meta = JSON.stringify({ url: pathToFileURL(id).href, env: {} })
      return { code: code.replaceAll(/(?<=\(\s*)import\.meta(?=\s*,)/g, () => meta), map: null }
    },
  }
}

/** An emitted chunk would count as an entry, from whose URL Nitro then looks for its assets. */
function separatingBehaviors(externals: readonly string[]): object {
  const ids = new Set<string>()
  return {
    name: 'troupe',
    resolveId: (id: string): object | undefined => (externals.includes(id) ? { id, external: true } : undefined),
    transform(code: string, id: string): void {
      if (defines(code, id)) ids.add(id)
    },
    outputOptions: (given: OutputOptions): OutputOptions => ({
      ...given,
      manualChunks: (id, meta) => (ids.has(id) ? 'behaviors' : given.manualChunks?.(id, meta)),
    }),
  }
}
