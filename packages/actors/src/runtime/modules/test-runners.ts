// Serves Vitest's modules to threads, and finds a test runner's mocks and coverage, which do not reach them.
//
// Test runners have no public way to ask, so this reads their globals. If those are missing, threads compile
// by themselves, or a warning is lost.
import { readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { displayPath } from './application-files.ts'
import { importGraph, resolveImport } from './import-graph.ts'
import { type FetchResult, serveModules, viteRequest } from './module-server.ts'
import { nodeFlags } from './node-flags.ts'

interface VitestWorker {
  readonly config: {
    readonly coverage: { readonly enabled: boolean }
    readonly defines: object
    readonly serializedDefines?: string
  }
  readonly metaDefines?: object
  /** Since Vitest 4, which runs modules as Vite does. */
  readonly evaluatedModules?: object
  /** Up to Vitest 3, which resolves and fetches in two steps. */
  readonly moduleCache?: object
  readonly rpc: {
    fetch(specifier: string, importer: string | undefined, environment: 'ssr'): Promise<VitestModule>
    fetch(id: string, environment: 'ssr'): Promise<{ externalize?: string; code?: string; id?: string }>
    resolveId(specifier: string, importer: string | undefined, environment: 'ssr'): Promise<{ id: string } | null>
  }
}
/** The code is in the file `tmp`, if Vitest has cached it. */
type VitestModule = { externalize: string } | { id: string; code?: string; tmp?: string; sourceMap?: string }

interface RunnerGlobals {
  readonly __vitest_worker__?: VitestWorker
  readonly __vitest_mocker__?: { getMockerRegistry(): { keys(): Iterable<string> } }
  /** Istanbul's counters, by file. */
  readonly __coverage__?: object
  readonly expect?: { getState(): { testPath?: string } }
}
const globals = globalThis as RunnerGlobals

/** A mock of Jest or `node:test` in the source of a test. */
const MOCK_CALL = /^[^/\n]*\b(?:jest\.(?:mock|doMock|unstable_mockModule)|mock\.module)\(\s*['"]([^'"]+)['"]/gm

/** Returns the name of a new module server, if Vitest runs this thread. */
export function serveVitestModules(): string | undefined {
  const { evaluatedModules, moduleCache } = globals.__vitest_worker__ ?? {}
  return (evaluatedModules ?? moduleCache) === undefined ? undefined : serveModules(fetchFromVitest)
}

async function fetchFromVitest(specifier: string, importer: string | undefined): Promise<FetchResult> {
  const { rpc, config, metaDefines = {}, evaluatedModules } = globals.__vitest_worker__!
  const result = await (evaluatedModules
    ? rpc.fetch(specifier, importer, 'ssr')
    : fetchFromVitest3(specifier, importer))
  if ('externalize' in result) return result
  const [code, map = result.sourceMap] = (result.code ?? readFileSync(result.tmp!, 'utf8')).split(
    '\n//# vitestSourceMap=',
  )
  // Vitest does not inline `define`. It sets globals, and properties of `import.meta` and of `process.env`.
  // Its own thread, which fetches modules in an upgrade, has them already.
  const setup = `if (globalThis.__vitest_worker__ === undefined) {
    Object.assign(globalThis, ${JSON.stringify(config.defines)}, { __vitest_worker__: {} })
    try { ${config.serializedDefines ?? ''} } finally { delete globalThis.__vitest_worker__ } }`
  const head = `const { env: __env__ } = Object.assign(__vite_ssr_import_meta__, ${JSON.stringify(metaDefines)});`
  const body = code!.replaceAll('globalThis.__vitest_worker__?.metaEnv', '__env__')
  return { id: result.id, code: head + body, map, setup }
}

async function fetchFromVitest3(specifier: string, importer: string | undefined): Promise<VitestModule> {
  const { rpc } = globals.__vitest_worker__!
  const request = viteRequest(specifier)
  const id = (await rpc.resolveId(request, importer, 'ssr'))?.id ?? request
  const { externalize, code, id: tmp } = await rpc.fetch(id, 'ssr')
  return externalize ? { externalize } : { id, code: code ?? readFileSync(tmp!, 'utf8') }
}

/** Returns a warning if a test has mocked a module that this file imports, directly or not. */
export function mockWarning(path: string, remedy: string): string | undefined {
  const url = pathToFileURL(path).href
  const mocked = globals.__vitest_mocker__ === undefined ? mocksInTestFile() : mocksOfVitest(url)
  const used = mocked.length === 0 ? [] : [...importGraph([url])].filter(imported => mocked.includes(imported))
  if (used.length === 0) return undefined
  return `mocks do not reach other threads: there, ${path} uses the real ${used.map(displayPath).join(' and ')}. ${remedy}`
}

/** Returns a warning if a test runner measures coverage. */
export function coverageWarning(path: string, remedy: string): string | undefined {
  const isJest = process.env['JEST_WORKER_ID'] !== undefined
  const isMeasured = isJest
    ? path in (globals.__coverage__ ?? {}) || process.argv.includes('--coverage')
    : globals.__vitest_worker__?.config.coverage.enabled
  return isMeasured ? `coverage leaves out the code of ${path} that runs on other threads. ${remedy}` : undefined
}

/** Vitest knows a mock by a path from the project's root, by an absolute path, or by a built-in module's name. */
function mocksOfVitest(parent: string): (string | undefined)[] {
  const ids = [...globals.__vitest_mocker__!.getMockerRegistry().keys()].map(id => id.replace(/^\/@fs/, ''))
  const above = Array.from(parent.matchAll(/\//g), ({ index }) => parent.slice(0, index))
  return ids.flatMap(id => [resolveImport(id, parent), ...above.map(folder => folder + encodeURI(id))])
}

function mocksInTestFile(): (string | undefined)[] {
  const isNodeTest = nodeFlags(/--experimental-test-module-mocks/g).length > 0
  const path = isNodeTest ? process.argv[1] : globals.expect?.getState().testPath
  if (path === undefined) return []
  const calls = readFileSync(path, 'utf8').matchAll(MOCK_CALL)
  return Array.from(calls, ([, specifier]) => resolveImport(specifier!, pathToFileURL(path).href))
}
