// Chooses who imports a file of the application on this thread: Node.js, or the module runner.
//
// Invariants:
// - If a tool has loaded the application, threads use the runner from their first import on.
// - Otherwise the runner takes only the files that Node.js has failed to load, as Node.js never tries those again.
import { createRequire } from 'node:module'
import { workerData } from 'node:worker_threads'
import { type DefiningModule, evaluationHooks } from '../../core/behaviors/evaluations.ts'
import { applicationFile, NEEDS_COMPILER, scriptFile } from './application-files.ts'
import { loadCompiler } from './compiler.ts'
import { callTracking, isHostThread, MERGE_HOOK } from './host-mark.ts'
import { trackImport } from './loads.ts'
import { isUnsupportedSource, ModuleRunner } from './module-runner.ts'
import { nodeFlags } from './node-flags.ts'
import { assignConstants, toolSettingsFor } from './tool-settings.ts'

/** Who has loaded the application: Node.js, a tool, or a tool that compiles to CommonJS. */
const [BY_NODE, BY_TOOL, BY_COMMONJS_TOOL] = [0, 1, 2]
/** The flags by which a program gives Node.js a loader. */
const PRELOADS = /(?<!\S)(--import|--(experimental-)?loader|--require|-r)[= ]/g

/** A part of a worker's `workerData`. */
export interface LoadingMode {
  /** Shared memory, because a tool may load a file after threads have started. */
  readonly loadedBy: Int32Array
  /** 1 once any thread has warned of a merged bundle. */
  readonly mergeWarned: Int32Array
  /** The name of the server of Vitest's modules. */
  testServer: string | undefined
}
const inherited: Partial<LoadingMode> = isHostThread() ? (workerData as Partial<LoadingMode>) : {}
export const loadingMode: LoadingMode = {
  loadedBy: inherited.loadedBy ?? new Int32Array(new SharedArrayBuffer(4)),
  mergeWarned: inherited.mergeWarned ?? new Int32Array(new SharedArrayBuffer(4)),
  testServer: inherited.testServer,
}

if (isHostThread()) Object.defineProperty(globalThis, MERGE_HOOK, { value: warnOfMerge, configurable: true })
function warnOfMerge(): void {
  if (Atomics.exchange(loadingMode.mergeWarned, 0, 1) === 1) return
  const text =
    'a second bundler has merged behaviors with other modules of the server, so each thread repeats their side effects. Give that bundler the plugin of @troupe/actors/vite too, or Nitro the module of @troupe/actors/nitro'
  process.emitWarning(text, 'TroupeWarning')
}

/** Lets threads know if a tool has loaded this file of the application. */
export function shareLoaderOf({ url, loader, isCommonJs }: DefiningModule): void {
  if (loader === 'tool' || (isCommonJs && NEEDS_COMPILER.test(url) && hasCompilerHook()))
    Atomics.store(loadingMode.loadedBy, 0, isCommonJs ? BY_COMMONJS_TOOL : BY_TOOL)
}

/** True if the program has registered a compiler on this thread, such as tsx or ts-node. */
// oxlint-disable-next-line typescript/no-deprecated -- compilers still register there
const hasCompilerHook = (): boolean => '.tsx' in createRequire(import.meta.url).extensions

let runner: ModuleRunner | undefined
let hasUsedNode = !isHostThread()
let hasNodeFailed = false

export const isLoadingPackage = (): boolean => runner?.isLoadingPackage === true

/** Imports a module. After a failure, the next call evaluates again what has failed. */
export function importModule(url: string): Promise<unknown> {
  const load = (): Promise<unknown> => trackImport(url, () => importByNodeOrRunner(url))
  return callTracking.outsideCalls?.(load) ?? load()
}

async function importByNodeOrRunner(url: string): Promise<unknown> {
  const path = scriptFile(url)
  if (path === undefined) return import(url)
  const settings = toolSettingsFor(path)
  if (settings !== undefined && isHostThread()) assignConstants(settings)
  // Bun and Deno compile by themselves.
  if ('bun' in process.versions || 'deno' in process.versions) return import(url)
  const hasTool = Atomics.load(loadingMode.loadedBy, 0) !== BY_NODE
  const server = loadingMode.testServer ?? (settings?.server?.pid === process.pid ? settings.server.name : undefined)
  if (hasTool && server !== undefined && (runner ??= createRunner())) return runner.import(url, server)
  if ((hasNodeFailed || (hasTool && !hasCompilerHook())) && (runner ??= createRunner())) return runner.import(url)
  const isOfApplication = applicationFile(url) !== undefined
  hasUsedNode ||= isOfApplication
  try {
    return await import(url)
  } catch (error) {
    hasNodeFailed ||= isOfApplication
    // The program may have registered its compiler by a call, which only the main thread has made. And a loader that
    // this thread has inherited may work only there, as that of AdonisJS for hot reloading does.
    const mayBeOfLoader = isHostThread() && isOfApplication && nodeFlags(PRELOADS).length > 0
    const needsRunner = isUnsupportedSource(error) || (mayBeOfLoader && !(await isLinked(url)))
    if (needsRunner && (runner ??= createRunner())) return runner.import(url)
    throw error
  }
}

/** True if Node.js can load a module with all its imports, so that a failure came from their code. It runs none. */
async function isLinked(url: string): Promise<boolean> {
  // Node.js evaluates the first import only when it has linked all of them, and stops at its exception.
  const probe = `import 'data:text/javascript,throw 0'; import ${JSON.stringify(url)}`
  try {
    import.meta.resolve(url) // A loader may treat the imports of a data URL differently.
    await import(`data:text/javascript,${encodeURIComponent(probe)}`)
  } catch (error) {
    if (error === 0) return true
  }
  return false
}

function createRunner(): ModuleRunner | undefined {
  const compiler = loadCompiler()
  if (compiler === undefined) return undefined
  const kind = Atomics.load(loadingMode.loadedBy, 0) === BY_COMMONJS_TOOL ? 'require' : 'import'
  // On the main thread a tool may evaluate the same module again, without the runner.
  if (isHostThread()) evaluationHooks.findRun = url => runner?.evaluationOf(url)
  return new ModuleRunner(compiler, kind, hasUsedNode)
}
