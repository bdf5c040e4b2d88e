// Finds what `import.meta.env` holds in the server code of a project on Vite.
import { createRequire } from 'node:module'
import { join } from 'node:path'

export interface EnvConfig {
  readonly command: string
  readonly root: string
  readonly mode: string
  readonly envDir: string | false
  readonly env: object
  readonly define?: object
  readonly plugins: readonly { readonly name: string }[]
}
interface Vite {
  loadEnv(mode: string, envDir: string | false, prefix: string): object
}

const PREFIX = 'import.meta.env.'

export function serverEnv(config: EnvConfig): object {
  return { ...astroEnv(config), ...config.env, ...definedEnv(config) }
}

/** Astro gives server code all variables of the .env files, and not only those with the public prefix. */
function astroEnv({ command, root, mode, envDir, plugins }: EnvConfig): object {
  if (command !== 'serve' || !plugins.some(({ name }) => name.startsWith('astro:'))) return {}
  try {
    const astro = createRequire(join(root, 'package.json')).resolve('astro/package.json')
    const all = (createRequire(astro)('vite') as Vite).loadEnv(mode, envDir, '')
    return Object.fromEntries(Object.entries(all).filter(([name]) => !(name in process.env)))
  } catch (error) {
    process.emitWarning(
      `threads lack the variables of .env, so set them in the environment: ${String(error)}`,
      'TroupeWarning',
    )
    return {}
  }
}

function definedEnv({ define = {} }: EnvConfig): object {
  const env: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(define)) {
    try {
      if (name.startsWith(PREFIX))
        env[name.slice(PREFIX.length)] = typeof value === 'string' ? JSON.parse(value) : value
    } catch {
      // The value is `undefined`, or an expression that only the bundler can insert.
    }
  }
  return env
}
