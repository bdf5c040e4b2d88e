// `@troupe/actors/vite`: the plugin for Vite and the frameworks on it. Rollup and Rolldown take it, too.
//
// Invariant: it changes no code of the application, and nothing in a build for browsers.
import { isInstalled, SCRIPT, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { markBuild } from '../runtime/modules/build-mark.ts'
import { seemsToDefine } from './defining-source.ts'
import { announceServer, connectServer, type ViteConfig } from './vite-server.ts'
import { sharingSetters } from './vite-sveltekit.ts'

interface PluginContext {
  /** Only Vite has environments. */
  readonly environment?: { readonly mode: string; readonly config: { readonly consumer: string } }
  emitFile(file: { type: 'chunk'; id: string; preserveSignature: 'allow-extension' }): string
}

/**
 * The plugin for vite.config.ts: `plugins: [troupe()]`. It keeps Troupe out of the server's bundle, and gives each file
 * with behaviors a chunk of its own, so that threads load nothing else. In development, threads get their modules from
 * Vite, so its settings and plugins apply to them.
 */
export function troupe(): { name: string } {
  const plugin = {
    name: 'troupe',
    config: (): object => ({ ssr: { external: [...TROUPE_PACKAGES] } }),
    configResolved(config: ViteConfig & { command: string }): void {
      if (config.command === 'serve') announceServer(config)
      else markBuild()
    },
    configureServer: connectServer,
    transform(this: PluginContext, code: string, id: string): object | undefined {
      const { mode = 'build', config } = this.environment ?? {}
      if (mode !== 'build' || config?.consumer === 'client') return undefined
      if (SCRIPT.test(id) && !isInstalled(id) && seemsToDefine(code))
        this.emitFile({ type: 'chunk', id, preserveSignature: 'allow-extension' })
      const changed = sharingSetters(code, id)
      return changed === undefined ? undefined : { code: changed, map: null }
    },
  }
  return plugin
}
