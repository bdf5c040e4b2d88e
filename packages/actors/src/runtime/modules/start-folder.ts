// Lets a thread that starts after `process.chdir` find the program's preloads, such as `--import ./setup.js`.
//
// Each worker resolves those from `process.cwd()`, and tools such as tsx look for their settings there. Rewriting `execArgv`
// would not help the tools, and Node.js refuses V8's flags in it. So one more preload makes `process.cwd()` return the start
// folder, until the thread's task begins.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { nodeFlags } from './node-flags.ts'

const RELATIVE_PRELOAD = /(?<!\S)(-r|--require|--import|--(experimental-)?loader)[= ](?!"?(\/|\w+:))/g

/** The working directory when Troupe was imported. Undefined if no preload depends on it. */
const startFolder = nodeFlags(RELATIVE_PRELOAD).length > 0 ? process.cwd() : undefined

/** Calls `start`, which must create its worker at once. If it is given an `env`, the worker needs that. */
export function inStartFolder<T>(start: (env?: NodeJS.ProcessEnv) => T): T {
  if (startFolder === undefined || 'bun' in process.versions || 'deno' in process.versions) return start()
  const preload = fileURLToPath(new URL('./start-folder-preload.cjs', import.meta.url))
  if (!existsSync(preload)) return start() // a tool that traces files for a deployment may have left it out
  const { NODE_OPTIONS } = process.env
  const options = [`--require ${JSON.stringify(preload)}`, NODE_OPTIONS ?? '']
  // Node.js accepts options for the whole process only if the worker's NODE_OPTIONS equal its parent's.
  // Under Plug'n'Play, our file can be read only after Yarn's preload.
  setNodeOptions(('pnp' in process.versions ? options.toReversed() : options).join(' '))
  try {
    return start({ ...process.env, TROUPE_START_FOLDER: startFolder, TROUPE_NODE_OPTIONS: NODE_OPTIONS ?? '' })
  } finally {
    setNodeOptions(NODE_OPTIONS)
  }
}

/** On a worker thread: restores its working directory and its environment. */
export function leaveStartFolder(): void {
  const { env } = process
  if (env['TROUPE_START_FOLDER'] === undefined) return
  setNodeOptions(env['TROUPE_NODE_OPTIONS'] || undefined)
  delete env['TROUPE_START_FOLDER']
  delete env['TROUPE_NODE_OPTIONS']
}

function setNodeOptions(options: string | undefined): void {
  if (options === undefined) delete process.env['NODE_OPTIONS']
  else process.env['NODE_OPTIONS'] = options
}
