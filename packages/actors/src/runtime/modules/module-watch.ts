// Watches the modules that define something on the main thread, on behalf of the threads that will load them. It tells
// those threads whether a tool is in use, and warns where they would run other code than the user expects.
//
// Invariants:
// - Nothing is checked while no thread runs that could load the module.
// - Each warning is given once, and a check that throws costs only its warning.
import { readFileSync } from 'node:fs'
import { type DefiningModule, definingModules, evaluationHooks } from '../../core/behaviors/evaluations.ts'
import { applicationFile, displayPath, scriptFile } from './application-files.ts'
import { bundleWarning } from './bundles.ts'
import { shareDefaultTarget } from './class-fields.ts'
import { findEditedFile } from './edits.ts'
import { loadingMode, shareLoaderOf } from './importer.ts'
import { coverageWarning, mockWarning, serveVitestModules } from './test-runners.ts'

/** What a thread loads: behaviors, or the functions of `run`. */
export type ThreadKind = 'behavior' | 'offload'
interface RunningThread {
  readonly kind: ThreadKind
  readonly startedAt: number
}

/** After an edit, the program has this long to close its system before its threads count as outdated. */
const RESTART_GRACE_MS = 1_000
/** Smaller files are compared as they are, because loading `node:crypto` delays the first thread by 10 ms. */
const MIN_HASHED_BYTES = 2 ** 17
const TEST_REMEDIES: Record<ThreadKind, string> = {
  behavior: 'Use createSystem({ threads: 0 }) in this test',
  offload: 'Use simulate() of @troupe/actors/testing in this test, as run() always takes another thread',
}

const threads = new Set<RunningThread>()
const warnings = new Set<string>()
/** By path: the content of a file, or its hash, when this thread had loaded it. */
const loadedContents = new Map<string, string>()

/** Call it before a thread starts. Returns the function to call when that thread has ended. */
export function watchModulesFor(kind: ThreadKind): () => void {
  const isFirst = ![...threads].some(other => other.kind === kind)
  const thread: RunningThread = { kind, startedAt: Date.now() }
  threads.add(thread)
  loadingMode.testServer ??= serveVitestModules()
  shareDefaultTarget()
  evaluationHooks.onDefinition = (module, isReplacement) => {
    loadedContents.delete(applicationFile(module.url) ?? '')
    warn(() => rebuildWarning(module))
    check(module, isReplacement)
  }
  for (const module of definingModules()) warn(() => rebuildWarning(module))
  if (isFirst) for (const module of definingModules()) check(module, false)
  return () => void threads.delete(thread)
}

function check(module: DefiningModule, isReplacement: boolean): void {
  const oldest = oldestThreadFor(module)
  if (oldest === undefined || scriptFile(module.url) === undefined) return
  shareLoaderOf(module)
  const path = applicationFile(module.url)
  if (path === undefined) return
  warn(() => bundleWarning(path))
  warn(() => mockWarning(path, TEST_REMEDIES[oldest.kind]))
  warn(() => coverageWarning(path, TEST_REMEDIES[oldest.kind]))
  if (isReplacement && process.env['NODE_ENV'] !== 'production')
    setTimeout(() => warn(() => editWarning(module)), RESTART_GRACE_MS).unref()
}

function oldestThreadFor({ kinds }: DefiningModule): RunningThread | undefined {
  return [...threads].find(({ kind }) => kinds.has(kind) || (kind === 'behavior' && kinds.has('wrapper')))
}

/** Notes a file's content at the first call. Returns a warning if a later call finds another. */
function rebuildWarning({ url, loader }: DefiningModule): string | undefined {
  const path = applicationFile(url)
  // A development server loads the edit too.
  if (path === undefined || (loader === 'tool' && process.env['NODE_ENV'] !== 'production')) return undefined
  const text = readFileSync(path, 'latin1')
  const current = text.length < MIN_HASHED_BYTES ? text : process.getBuiltinModule('node:crypto').hash('sha1', text)
  if (!loadedContents.has(path)) loadedContents.set(path, current)
  if (loadedContents.get(path) === current) return undefined
  return `${path} has changed since this process loaded it, so new threads run other code than the rest. Restart the process, and build into another folder than the one that runs`
}

function editWarning(module: DefiningModule): string | undefined {
  const oldest = oldestThreadFor(module)
  if (oldest === undefined || definingModules().some(({ kinds }) => kinds.has('system'))) return undefined
  const edited = findEditedFile([module.url], oldest.startedAt)
  if (edited === undefined) return undefined
  return `${displayPath(edited)} has changed, and threads that have loaded it keep the old code. Create the system with sharedSystem(), which restarts it after an edit`
}

function warn(find: () => string | undefined): void {
  try {
    const text = find()
    if (text === undefined || warnings.has(text)) return
    warnings.add(text)
    process.emitWarning(text, 'TroupeWarning')
  } catch {
    // The file is missing, which its thread reports, or a tool has changed its globals.
  }
}
