// Passes to threads what only a tool's own configuration says, and tsconfig.json does not. The environment carries it,
// because it also reaches the processes in which a test runner runs tests.

const VARIABLE = 'TROUPE_TOOL_SETTINGS'

export interface ToolSettings {
  readonly aliases: readonly (readonly [name: string, replacement: string])[]
  /** Entries of `import.meta.env`. */
  readonly env: object
}

export function shareToolSettings(settings: ToolSettings): void {
  process.env[VARIABLE] = JSON.stringify(settings)
}

export function toolSettings(): ToolSettings {
  const json = process.env[VARIABLE]
  return json === undefined ? { aliases: [], env: {} } : (JSON.parse(json) as ToolSettings)
}

/** Returns `import.meta.env` as Vite has it on a server. */
export function importMetaEnv(): object {
  const mode = process.env['NODE_ENV'] ?? 'development'
  const isProduction = mode === 'production'
  const flags = { DEV: !isProduction, PROD: isProduction, SSR: true }
  return { MODE: mode, BASE_URL: '/', ...toolSettings().env, ...process.env, ...flags }
}
