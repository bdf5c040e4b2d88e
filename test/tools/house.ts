// The rules of the code, as pure functions over a tree of files (path → text). house.medium.test.ts applies them to the
// repository, and to samples that break each of them, so that no rule can pass by accident.
//
// ROOMS is the order of the whole code. A source file belongs to the first room whose pattern fits its path. It may
// import, types included, its own room and the rooms above it in its package. `node test/tools/house.ts` prints the imports
// that break this order. Tests may import anything in their own package. Paths are relative to the repository, with
// `/`. Every rule returns one line for each violation.
import { globSync, readFileSync } from 'node:fs'
import { posix, relative, sep } from 'node:path'
import { parseAst } from 'vitest/node'
import { root } from '../harness/run.ts'

export type Tree = ReadonlyMap<string, string>

interface Room {
  name: string
  files: RegExp
  /**
   * What it may import from outside: `node:*` and packages. A room that may import anything is closed to those that may
   * not.
   */
  outside: RegExp
  /** No clock, randomness, process or timers: they come through the platform. */
  isPure: boolean
}

const NOTHING = /^$/
const ANYTHING = /./
const ACTORS = /^@troupe\/actors(\/hosting|\/internal)?$/
/** What a pure protocol may import, for the check of its options. */
const INTERNAL = /^@troupe\/actors\/internal$/

const room = (name: string, files: RegExp, outside: RegExp, isPure = false): Room => ({ name, files, outside, isPure })
/** Folders in packages/actors/src. */
const folders = (names: string, outside: RegExp, isPure = false): Room[] =>
  names.split(' ').map(name => room(name, new RegExp(`^packages/actors/src/${name}/`), outside, isPure))

// ARCHITECTURE.md says what each room of packages/actors is for.
const ROOMS: readonly Room[] = [
  ...folders('client', NOTHING),
  ...folders('react', /^react$/),
  room('core', /^packages\/actors\/src\/core\/[\w-]+\.ts$/, NOTHING, true),
  ...folders('core/frames core/values core/peers core/behaviors core/actors core/turns core/messaging', NOTHING, true),
  ...folders('core/channels core/supervision core/closing core/moving core/failover', NOTHING, true),
  ...folders('core/goroutines core/context core/offload core/feeds', NOTHING, true),
  ...folders('core/groups core/names core/cluster core/upgrade core/balance core/thread', NOTHING, true),
  ...folders('runtime/membership runtime/links', NOTHING, true),
  ...folders('disk', /^(node:(crypto|fs|fs\/promises|path|sqlite|zlib)|msgpackr\/pack)$/),
  room('store', /^packages\/actors\/src\/store\/[\w-]+\.ts$/, NOTHING, true),
  ...folders('store/sql', ANYTHING),
  ...folders('runtime/time runtime/net runtime/codec runtime/lanes runtime/paths', ANYTHING),
  ...folders(
    'runtime/modules runtime/offload runtime/watchdog runtime/store runtime/threads runtime/inspection runtime/hub',
    ANYTHING,
  ),
  ...folders('api hosting', NOTHING),
  ...folders('fingerprint', /^(acorn|node:(events|inspector|util))$/),
  room('persistent', /^packages\/actors\/src\/persistent\//, /^croner$/, true),
  ...folders('workflow', NOTHING, true),
  ...folders('inspect system http', ANYTHING),
  room('index', /^packages\/actors\/src\/[\w-]+\.ts$/, ANYTHING),
  ...folders('metrics nats dashboard command plugins', ANYTHING),
  ...folders('testing', ANYTHING),

  room('agreement', /^packages\/paxos\/src\/(ballot|quorum|membership|paxos-error)\.ts$/, INTERNAL, true),
  room('decree', /^packages\/paxos\/src\/decree\//, INTERNAL, true),
  room('log', /^packages\/paxos\/src\/log\//, INTERNAL, true),
  room('disk', /^packages\/paxos\/src\/disk\//, /^(@troupe\/actors\/(hosting|internal)|node:(fs|path))$/),
  room('hosting', /^packages\/paxos\/src\/hosting\//, ACTORS),
  room('behavior', /^packages\/paxos\/src\/(backup|decisions|read-replicated|replicas|replicated)\.ts$/, ACTORS),
  room('index', /^packages\/paxos\/src\/index\.ts$/, ACTORS),

  room('nodes', /^packages\/ring\/src\/hashing\/(node|ring-error)\.ts$/, NOTHING, true),
  room('hash', /^packages\/ring\/src\/hashing\/hash\//, /^node:crypto$/),
  room('strategies', /^packages\/ring\/src\/hashing\/strategies\//, NOTHING, true),
  room('ring', /^packages\/ring\/src\/hashing\/(ring|options|plan|preference|description)\.ts$/, INTERNAL, true),
  room('mergeable', /^packages\/ring\/src\/mergeable\/(?!text|codec|index)/, NOTHING, true),
  room('text', /^packages\/ring\/src\/mergeable\/text\.ts$/, /^(node:(module|url)|yjs)$/),
  room('protocol', /^packages\/ring\/src\/available\/protocol\//, NOTHING, true),
  room('travel', /^packages\/ring\/src\/(hashing|mergeable)\/codec\.ts$/, ACTORS),
  room('index', /^packages\/ring\/src\/mergeable\/index\.ts$/, NOTHING),
  room('sharding', /^packages\/ring\/src\/sharding\/(?!(sharded|singleton)\.ts)/, ACTORS),
  room('available', /^packages\/ring\/src\/available\//, ACTORS),
  room('sharded', /^packages\/ring\/src\/sharding\/(sharded|singleton)\.ts$/, ACTORS),
  room('index', /^packages\/ring\/src\/index\.ts$/, NOTHING),

  room(
    'table',
    /^packages\/lock\/src\/(lock|lock-(table|report)|deadlock|ticket-queue|request-id|request-index|due-heap|tombstone-map)\.ts$/,
    NOTHING,
    true,
  ),
  room('behavior', /^packages\/lock\/src\/(?!index)[\w-]+\.ts$/, ACTORS),
  room('index', /^packages\/lock\/src\/index\.ts$/, NOTHING),

  // programs: packages, by their public names
  room('program', /^apps\/\w+\/src\//, ANYTHING),
  room('bench', /^bench\//, ANYTHING),
]

/** Those of packages/actors, in order. */
export const rooms = ROOMS.slice(0, ROOMS.findIndex(({ name }) => name === 'testing') + 1).map(({ name }) => name)

const TOP = new Set(['packages', 'apps', 'bench', 'docs', 'test'])
const PACKAGES = new Set(['actors', 'paxos', 'ring', 'lock'])
const APPS = new Set(['demo'])

const VAGUE = /(^|\/)(utils?|helpers?|common|types?|misc|shared)(\.test)?\.ts$/

/** Names that reach out of a pure room: the clock, randomness, the process, timers, the console, the network. */
const OUTSIDE = new Set(
  'process performance crypto console fetch setTimeout setInterval setImmediate queueMicrotask globalThis require'.split(
    ' ',
  ),
)
const OUTSIDE_MEMBERS = new Set(['Date.now', 'Math.random'])

const isTest = (path: string) => path.endsWith('.test.ts') || /(^|\/)test\//.test(path)
const isSource = (path: string) => path.endsWith('.ts') && /^(packages|apps)\/[^/]+\/src\/|^bench\//.test(path)
const roomOf = (path: string) => (isTest(path) ? undefined : ROOMS.find(({ files }) => files.test(path)))
/** `packages/actors` for what lies in it; the top folder, or nothing, for the rest. */
const homeOf = (path: string) => /^(packages|apps)\/[^/]+/.exec(path)?.[0] ?? /^[^/]+(?=\/)/.exec(path)?.[0] ?? ''
const ruled = (tree: Tree) => [...tree].filter(([path]) => isSource(path) && !isTest(path))

// ── reading a file ──────────────────────────────────────────────────────────────────────────────────────────
interface SyntaxNode {
  type: string
  [field: string]: unknown
}

/** Every node of a file's syntax tree with the one that holds it, outermost first. */
export function* nodesOf(text: string): Generator<[node: SyntaxNode, parent: SyntaxNode | undefined, field: string]> {
  // oxlint-disable-next-line typescript/no-deprecated -- its successor is not among what Vitest gives
  const open: [unknown, SyntaxNode | undefined, string][] = [[parseAst(text, { lang: 'ts' }), undefined, '']]
  while (open.length > 0) {
    const [value, parent, field] = open.pop()!
    if (Array.isArray(value)) {
      for (let i = value.length - 1; i >= 0; i--) open.push([value[i], parent, field])
    } else if (isNode(value)) {
      yield [value, parent, field]
      for (const key of Object.keys(value).toReversed()) open.push([value[key], value, key])
    }
  }
}
const nameOf = (node: unknown) => (isNode(node) && typeof node['name'] === 'string' ? node['name'] : '')
const isNode = (value: unknown): value is SyntaxNode =>
  typeof value === 'object' && value !== null && typeof (value as { type?: unknown }).type === 'string'

interface Import {
  specifier: string
  /** `import type` and the like: gone at run time. (`import { type A }` is not: Node.js still loads the file.) */
  erased: boolean
}

/** By the files' texts: several rules ask for them. */
const known = new Map<string, Import[]>()
/** What a file imports: `import`, `export … from`, `import()`, and `import('…').Type`. */
export function importsOf(text: string): readonly Import[] {
  const before = known.get(text)
  if (before !== undefined) return before
  const found: Import[] = []
  known.set(text, found)
  for (const [node] of nodesOf(text)) {
    if (!/^(Import(Declaration|Expression)|Export(All|Named)Declaration|TSImportType)$/.test(node.type)) continue
    const source = node['source']
    if (!isNode(source) || typeof source['value'] !== 'string') continue
    const erased = node.type === 'TSImportType' || node['importKind'] === 'type' || node['exportKind'] === 'type'
    found.push({ specifier: source['value'], erased })
  }
  return found
}

const resolved = (from: string, specifier: string) => posix.join(posix.dirname(from), specifier)
const isRelative = (specifier: string) => specifier.startsWith('.')

// ── rules ───────────────────────────────────────────────────────────────────────────────────────────────────
/** Each room imports itself and what stands above it in ROOMS; types too. */
export function roomsAreKept(tree: Tree): string[] {
  const broken: string[] = []
  for (const [path, text] of ruled(tree)) {
    const from = roomOf(path)
    if (from === undefined) {
      broken.push(`${path} is in no room: give it a row in ROOMS (test/tools/house.ts) or another place`)
      continue
    }
    for (const { specifier } of importsOf(text)) {
      if (!isRelative(specifier) && !from.outside.test(specifier))
        broken.push(`${path} (${from.name}) imports ${specifier}`)
    }
  }
  for (const { path, from, to, specifier, erased } of againstTheOrder(tree)) {
    broken.push(
      `${path} (${from}) imports ${erased ? 'types of ' : ''}${specifier} (${to}), which is below it in ROOMS`,
    )
  }
  return broken
}

interface Against extends Import {
  path: string
  /** Rooms. */
  from: string
  to: string
}
/**
 * The imports that lead to a room further down, or from code that touches nothing outside to code that may touch
 * anything.
 */
function againstTheOrder(tree: Tree): Against[] {
  const found: Against[] = []
  for (const [path, text] of ruled(tree)) {
    const from = roomOf(path)
    if (from === undefined) continue
    for (const one of importsOf(text)) {
      const target = resolved(path, one.specifier)
      const to = isRelative(one.specifier) && homeOf(target) === homeOf(path) ? roomOf(target) : undefined
      if (to === undefined || to.name === 'index') continue // said by packagesMeetByName, and nothingImportsAnIndex
      const isBelow = ROOMS.indexOf(to) > ROOMS.indexOf(from)
      const letsIn = to.outside === ANYTHING && from.outside !== ANYTHING
      if (isBelow || letsIn) found.push({ ...one, path, from: from.name, to: to.name })
    }
  }
  return found
}

const CORE = 'packages/actors/src/core/thread/core.ts'
/** The files that put a thread together: they create its `Core`, extend it, or connect it to its platform. */
const ASSEMBLERS = new Set(
  [
    'core/thread/platform.ts',
    'system/main-thread.ts',
    'system/tracing.ts',
    'metrics/traced-core.ts',
    'testing/determinism.ts',
    'testing/probe.ts',
    'testing/simulation/core.ts',
    'testing/workflows/inert-refs.ts',
  ].map(path => `packages/actors/src/${path}`),
)

/** A file names the services that it needs by a thread interface, so a reader sees what it can depend on. */
export function onlyAssemblersImportCore(tree: Tree): string[] {
  return ruled(tree)
    .filter(([path]) => !ASSEMBLERS.has(path))
    .filter(([path, text]) => importsOf(text).some(({ specifier }) => resolved(path, specifier) === CORE))
    .map(([path]) => `${path} imports the whole Core: use a thread interface, such as that of its folder's thread.ts`)
}

/** A package's index.ts is for those outside: a file within that imports it makes a knot. */
export function nothingImportsAnIndex(tree: Tree): string[] {
  return ruled(tree).flatMap(([path, text]) =>
    importsOf(text)
      .filter(({ specifier }) => isRelative(specifier) && /(^|\/)index\.ts$/.test(specifier))
      .map(({ specifier }) => `${path} imports ${specifier}: import the file that makes the name`),
  )
}

/**
 * Packages meet by their public names: no path leaves its package, no name goes deeper than `exports`. Tests may use the
 * harness, and the fixtures of any package: a server, say. Programs and examples do not import the internal entry.
 */
export function packagesMeetByName(tree: Tree): string[] {
  const broken: string[] = []
  for (const [path, text] of tree) {
    if (!path.endsWith('.ts')) continue
    for (const { specifier } of importsOf(text)) {
      const home = homeOf(path) || 'test' // a file at the top has no package: vitest.config.ts
      const target = isRelative(specifier) ? resolved(path, specifier) : undefined
      const isShared = isTest(path) && /^test\/harness\/|\/test\/fixtures\//.test(target ?? '')
      const leaves = target !== undefined && ![home, homeOf(path)].includes(homeOf(target)) && !isShared
      const deep =
        /^@troupe\/\w+\/(?!(testing|hosting|http|client|react|next|nitro|vite|metrics|nats|dashboard|persistent|mergeable)$)/.test(
          specifier,
        )
      const isOwnInternal = specifier === '@troupe/actors/internal' && /^(packages|test)\//.test(path)
      if (leaves || (deep && !isOwnInternal))
        broken.push(`${path} imports ${specifier}: import the package by its public name`)
    }
  }
  return broken
}

/** No clock, randomness, process or timer in rooms without I/O: they come through the platform. */
export function pureRoomsArePure(tree: Tree): string[] {
  const broken: string[] = []
  for (const [path, text] of ruled(tree)) {
    if (roomOf(path)?.isPure !== true) continue
    for (const [node, parent, field] of nodesOf(text)) {
      const used = reachesOut(node, parent, field)
      if (used !== undefined) broken.push(`${path} uses ${used}`)
    }
  }
  return broken
}

function reachesOut(node: SyntaxNode, parent: SyntaxNode | undefined, field: string): string | undefined {
  if (node.type === 'MemberExpression' && !node['computed']) {
    const name = `${nameOf(node['object'])}.${nameOf(node['property'])}`
    return OUTSIDE_MEMBERS.has(name) ? name : undefined
  }
  if (node.type === 'NewExpression' || node.type === 'CallExpression') {
    const isDate = nameOf(node['callee']) === 'Date'
    const reads = node.type === 'CallExpression' || (node['arguments'] as unknown[]).length === 0
    return isDate && reads ? 'the current Date' : undefined
  }
  if (node.type !== 'Identifier' || !OUTSIDE.has(nameOf(node))) return undefined
  // A property of that name, or a type's member, is not the global one. (`{ process }` comes twice: as key and as
  // value.)
  const owned = (field === 'property' || field === 'key') && parent?.['computed'] !== true
  return owned || parent?.type.startsWith('TS') === true ? undefined : nameOf(node)
}

/** No file loads itself in a roundabout way. Types may refer to each other: they are gone at run time. */
export function importsMakeNoCycle(tree: Tree): string[] {
  const next = new Map<string, string[]>()
  for (const [path, text] of ruled(tree)) {
    const loaded = importsOf(text).filter(({ specifier, erased }) => isRelative(specifier) && !erased)
    next.set(
      path,
      loaded.map(({ specifier }) => resolved(path, specifier)),
    )
  }
  const cycles: string[] = []
  const done = new Set<string>()
  const trail: string[] = []
  const visit = (path: string): void => {
    const at = trail.indexOf(path)
    if (at >= 0) cycles.push([...trail.slice(at), path].join(' → '))
    if (at >= 0 || done.has(path)) return
    trail.push(path)
    for (const to of next.get(path) ?? []) visit(to)
    trail.pop()
    done.add(path)
  }
  for (const path of next.keys()) visit(path)
  return cycles
}

/** A name says what is inside. */
export const namesSaySomething = (tree: Tree): string[] =>
  [...tree.keys()].filter(path => VAGUE.test(path)).map(path => `${path}: name it after what it holds`)

/** The top level, the packages and the apps are those that ARCHITECTURE.md lists. */
export function foldersAreThePlanned(tree: Tree): string[] {
  const broken = new Set<string>()
  for (const path of tree.keys()) {
    const [top, second, third] = path.split('/') as [string, string | undefined, string | undefined]
    if (second === undefined || top.startsWith('.')) continue
    if (!TOP.has(top)) broken.add(`${top}/ is none of ${[...TOP].join(', ')}`)
    if (top === 'packages' && third !== undefined && !PACKAGES.has(second))
      broken.add(`packages/${second} is not planned`)
    if (top === 'apps' && third !== undefined && !APPS.has(second)) broken.add(`apps/${second} is not planned`)
  }
  return [...broken]
}

const MACHINE_PATH = /(?<![\w.$}-])(?:\/(?:home|Users|root|work|mnt|var\/folders)\/[\w.-]+|[A-Z]:\\\\?Users\\)/
const REGISTRY =
  /\bhttps?:\/\/[^\s'"`)]*(?:registry|npmjs|npmmirror|verdaccio|artifactory|nexus)[^\s'"`)]*|^\s*registry\s*[=:]|\btarball:/im

/** Nothing names one person's machine, or the host that packages came from. */
export function nothingNamesAMachine(tree: Tree): string[] {
  const broken: string[] = []
  for (const [path, text] of tree) {
    for (const pattern of [MACHINE_PATH, REGISTRY]) {
      const found = pattern.exec(text)
      if (found === null) continue
      const line = text.slice(0, found.index).split('\n').length
      broken.push(`${path}:${line} names ${found[0].trim()}`)
    }
  }
  return broken
}

/** One version of pnpm is pinned, wherever a command names it. */
export function onePnpmIsPinned(tree: Tree): string[] {
  const seen = new Map<string, string>()
  for (const [path, text] of tree) {
    if (path === 'pnpm-lock.yaml') continue
    for (const [pin] of text.matchAll(/\bpnpm@\d[\w.-]*\w/g)) seen.set(pin, path)
  }
  const uses = [...seen].map(([pin, path]) => `${pin} (${path})`)
  return seen.size <= 1 ? [] : [`several are named: ${uses.join(', ')}`]
}

/** The files of the repository: nothing that is installed, built or measured. */
export function treeOf(): Tree {
  const skipped = /(^|\/)(node_modules|dist|coverage|\.git|\.(readme|packed)-[^/]*)$|\.(tgz|cpuprofile)$/
  const binary = /\.(png|ico|woff2|gz)$/
  const options = {
    cwd: root,
    exclude: (entry: { name: string }) => skipped.test(entry.name),
    withFileTypes: true,
  } as const
  const entries = [
    ...globSync('**/*', options),
    ...globSync('{.[!g]*,.gitignore,.gitattributes,.ci/*,.github/**/*}', options),
  ]
  const files = entries.filter(entry => entry.isFile() && !binary.test(entry.name))
  return new Map(
    files
      .map(({ parentPath, name }) => `${parentPath}/${name}`)
      .map(path => [relative(root, path).replaceAll(sep, '/'), readFileSync(path, 'utf8')]),
  )
}

if (import.meta.main) {
  const broken = roomsAreKept(treeOf())
  for (const line of broken) console.log(line)
  console.log(`${broken.length} imports run against the order of the rooms`)
  if (broken.length > 0) process.exitCode = 1
}
