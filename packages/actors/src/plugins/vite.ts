// `@troupe/actors/vite`: the plugin for Vite and the frameworks on it. Rollup and Rolldown take it, too.
//
// Invariant: it changes no code, and nothing in a build for browsers.
import { isInstalled, SCRIPT, TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { shareToolSettings } from '../runtime/modules/tool-settings.ts'
import { seemsToDefine } from './defining-source.ts'
import { type EnvConfig, serverEnv } from './vite-env.ts'

interface ResolvedConfig extends EnvConfig {
  readonly resolve: { readonly alias: readonly { readonly find: string | RegExp; readonly replacement: string }[] }
}
interface PluginContext {
  /** Only Vite has environments. */
  readonly environment?: { readonly mode: string; readonly config: { readonly consumer: string } }
  emitFile(file: { type: 'chunk'; id: string; preserveSignature: 'allow-extension' }): string
}

/**
 * The plugin for vite.config.ts: `plugins: [troupe()]`. It keeps Troupe out of the server's bundle, and gives each file
 * with behaviors a chunk of its own, so that threads load nothing else. In development and in Vitest, it gives threads
 * Vite's aliases and `import.meta.env`.
 */
export function troupe(): { name: string } {
  const plugin = {
    name: 'troupe',
    config: (): object => ({ ssr: { external: [...TROUPE_PACKAGES] } }),
    configResolved(config: ResolvedConfig): void {
      const plain = config.resolve.alias.filter(({ find }) => typeof find === 'string')
      shareToolSettings({
        env: serverEnv(config),
        aliases: plain.map(({ find, replacement }) => [String(find), replacement]),
      })
    },
    transform(this: PluginContext, code: string, id: string): void {
      const { mode = 'build', config } = this.environment ?? {}
      if (mode !== 'build' || config?.consumer === 'client' || !SCRIPT.test(id) || isInstalled(id)) return
      if (seemsToDefine(code)) this.emitFile({ type: 'chunk', id, preserveSignature: 'allow-extension' })
    },
  }
  return plugin
}
