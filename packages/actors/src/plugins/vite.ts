// `@troupe/actors/vite`: the plugin for Vite and the frameworks on it. Rollup and Rolldown take it, too.
//
// Invariant: it changes no code of the application, and nothing in a build for browsers.
import { TROUPE_PACKAGES } from '../runtime/modules/application-files.ts'
import { markBuild } from '../runtime/modules/build-mark.ts'
import { behaviorChunks, isServerBuild, type PluginContext } from './behavior-chunks.ts'
import { troupe as nitroModule } from './nitro.ts'
import { assertNitroIsSupported } from './nitro-version.ts'
import {
  announceServer,
  connectServer,
  type ModuleNode,
  noteReloaded,
  type ViteConfig,
  type ViteServer,
  watchIfDefining,
} from './vite-server.ts'
import { refuseReadOnThreads, SvelteKitSetters } from './vite-sveltekit.ts'

/**
 * The plugin for vite.config.ts: `plugins: [troupe()]`. It keeps Troupe out of the server's bundle, and gives each file
 * with behaviors a chunk of its own, so that threads load nothing else. In development, threads get their modules from
 * Vite, so its settings and plugins apply to them.
 */
export function troupe(): { name: string } {
  const setters = new SvelteKitSetters()
  const chunks = behaviorChunks((code, { moduleIds }) => (setters.checkThreadModules(moduleIds), code))
  /** Up to Vite 5, a hook has no environment that tells it. */
  let mode = 'build'
  const plugin = {
    name: 'troupe',
    /** Nitro 3 installs this module, and then bundles Vite's output again. */
    nitro: nitroModule(),
    renderChunk: chunks.renderChunk,
    config: (): object => ({ ssr: { external: [...TROUPE_PACKAGES] } }),
    configResolved(config: ViteConfig & { command: string; build: { watch?: unknown } }): void {
      mode = config.command === 'serve' ? 'dev' : 'build'
      if (mode === 'dev') return void announceServer(config)
      if (config.plugins.some(({ name }) => name === 'nitro:main')) assertNitroIsSupported(config.root)
      // A watcher stays alive, and may start the server.
      if (!config.build.watch) markBuild()
    },
    configureServer: connectServer,
    hotUpdate: {
      order: 'post',
      handler({ type, server, modules }: { type: string; server: ViteServer; modules: ModuleNode[] }): void {
        if (type !== 'update') noteReloaded(server, modules)
      },
    },
    transform(this: PluginContext, code: string, id: string): object | undefined {
      const isServed = (this.environment?.mode ?? mode) === 'dev'
      if (isServed) watchIfDefining(code, id)
      const guarded = refuseReadOnThreads(code, id)
      if (guarded !== undefined) return { code: guarded, map: null }
      if (isServed || !isServerBuild(this)) return undefined
      chunks.transform.call(this, code, id)
      const changed = setters.share(code, id)
      return changed === undefined ? undefined : { code: changed, map: null }
    },
  }
  return plugin
}
