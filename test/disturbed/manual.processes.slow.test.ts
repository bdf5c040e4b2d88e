// The programs of the manual and its examples print what they say, while their actors move, their keys are evicted, and
// nodes leave. Each runs in simulations (stage.ts), unless it needs something that is not simulated.
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'
import { programsOf } from '../documents/readme.ts'
import { forkForTest } from '../harness/processes.ts'
import { root } from '../harness/run.ts'
import { type Place, PLACES } from './play.ts'

const SEEDS = Number(process.env['MANUAL_SEEDS'] ?? 3)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 0)
const STAGE = new URL('./stage.ts', import.meta.url)

/** Sockets, files, real threads, real clocks and the process itself. */
const NOT_SIMULATED =
  /actors\/(http|nats|dashboard|metrics)|node:(http|fs\/promises|child_process|worker_threads)|'pino'|\bprocess\.(?!env)|\.backup\(|node: \{/

/** What else a program needs, and where it is left out for that. */
const LEFT_OUT: Readonly<Record<string, { readonly on: readonly Place[]; readonly needs: string }>> = {
  'docs/actors/resources.md 1': { on: PLACES, needs: 'one thread, as it counts how often a resource opens' },
  'docs/actors/behaviors.md 2': { on: PLACES, needs: 'the real clock of AbortSignal.timeout' },
  'docs/actors/extending.md 2': { on: PLACES, needs: 'keys that stay, as it prints their threads' },
  'docs/operate/stores.md 1': { on: PLACES, needs: 'a real store' },
  'docs/examples/cached.ts 1': { on: ['threads'], needs: 'a probe, for which a simulation at rest does not wait' },
  'docs/durable/failed-runs.md 1': { on: ['nodes'], needs: 'one process, as it prints the log among its results' },
  'docs/cluster/nodes.md 1': { on: ['threads'], needs: 'two processes' },
  'docs/operate/stores.md 2': { on: ['threads'], needs: 'two processes' },
}

/** These need a key's `idle` time to pass before it ends, as a rate limiter does. An eviction skips that time. */
const NOT_EVICTED = new Set(['docs/start/concepts.md 1'])

const read = (file: string): string => readFileSync(join(root, file), 'utf8')
const pages = globSync(['README.md', 'docs/{*,!(examples)/*}.md', 'packages/*/README.md'], { cwd: root })
const programs = [
  ...pages.flatMap(file => programsOf(read(file)).map(({ code, prints }, n) => ({ file, n, code, prints }))),
  ...globSync('docs/examples/*.ts', { cwd: root }).map(file => {
    const code = read(file)
    return { file, n: 0, code, prints: /\n\/\* prints\n([^]*?)\*\/\n$/.exec(code)?.[1] }
  }),
]
  .map(program => ({ ...program, name: `${program.file} ${program.n + 1}` }))
  .filter(({ code, prints }) => prints !== undefined && code.includes('createSystem(') && !NOT_SIMULATED.test(code))
  .toSorted((a, b) => a.name.localeCompare(b.name))

/** Puts all from the first `createSystem` on into `main`, except for declarations that threads must find. */
function staged(file: string, code: string, prints: string, evicts: boolean): string {
  const statements = code
    .replace(/(import \{[^}]*?)\bcreateSystem\b,?/, '$1')
    .replace("'node:timers/promises'", `'${STAGE.href}'`)
    .replaceAll(/(?<=from ')\.[^']*|import\.meta\.url/g, found => {
      const url = pathToFileURL(join(root, dirname(file), found.startsWith('.') ? found : 'program.ts')).href
      return found.startsWith('.') ? url : `'${url}'`
    })
    .split(/^(?=[a-z])/m)
  const first = statements.findIndex(statement => statement.includes('createSystem('))
  const isDeclaration = (statement: string, at: number): boolean =>
    at < first || /^(import|export) |\(import\.meta,/.test(statement)
  return [
    `import { createSystem } from '${STAGE.href}'\n`,
    ...statements.filter(isDeclaration),
    `export const EVICTS = ${evicts}\n`,
    `export const PRINTS = ${JSON.stringify(prints)}\nexport async function main() {\n`,
    // Each seed begins with the module's variables as they were.
    ...statements.slice(0, first).flatMap(statement => /^let (\w+ = .*\n)/.exec(statement)?.[1] ?? []),
    ...statements.filter((statement, at) => !isDeclaration(statement, at)),
    '}\n',
  ].join('')
}

const folder = mkdtempSync(join(import.meta.dirname, '.staged-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('most of the manual can be simulated', () => expect(programs.length).toBeGreaterThan(35))

describe.each(programs.filter(({ name }) => LEFT_OUT[name]?.on !== PLACES))('$name', ({ name, file, code, prints }) => {
  const program = join(folder, `${name.replaceAll(/\W/g, '-')}.ts`)
  const threads = Math.max(2, Number(/threads: (\d+)/.exec(code)?.[1] ?? 0))

  const places = PLACES.filter(place => LEFT_OUT[name]?.on.includes(place) !== true)

  test.each(places)('prints the same on %s that are disturbed', async place => {
    writeFileSync(program, staged(file, code, prints!, !NOT_EVICTED.has(name)))
    const nodes = place === 'threads' ? 0 : code.includes('replicated(') ? 3 : 1
    const child = forkForTest(STAGE, [program, nodes, threads, FIRST_SEED, SEEDS], {
      quiet: true,
      env: { TMPDIR: folder },
    })
    expect({ code: await child.ended, errors: child.stderr }).toEqual({ code: 0, errors: '' })
    if (child.stdout !== '') console.info(`There was time for ${child.stdout}.`)
  })
})
