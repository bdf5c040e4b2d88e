// What a user installs works: the packages are installed as they are published in an empty project outside the
// workspace, with npm and with pnpm, where plain JavaScript (the README's first program without its types) runs on
// them, threads included. Nothing of the workspace is in reach there but its Node.js and, for the declarations, its
// compiler. `pnpm test:published` runs the other tests on the same tarballs, `pnpm test:git` tries installations from
// git.
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, inject, test } from 'vitest'
import { REPOSITORY, usable } from '../harness/packed.ts'
import { pageOf } from '../tools/publishing.mjs'
import { programsOf } from '../documents/readme.ts'
import { node, pnpm, root, run, tsc } from '../harness/run.ts'

interface Manifest {
  name: string
  version: string
  publishConfig: { exports: Record<string, unknown> }
  devDependencies?: Record<string, string>
  peerDependenciesMeta?: Record<string, { optional: boolean }>
}
const manifestOf = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest
const packages = globSync('packages/*', { cwd: root }).map(folder => ({
  folder: join(root, folder),
  ...manifestOf(join(root, folder)),
}))

const entriesOf = ({ name, publishConfig }: Pick<Manifest, 'name' | 'publishConfig'>): string[] =>
  Object.keys(publishConfig.exports).map(entry => name + entry.slice(1))
const [first] = programsOf(readFileSync(join(root, 'README.md'), 'utf8'))

const temporary = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-')))
const project = join(temporary, 'project')
afterAll(() => rmSync(temporary, { recursive: true, force: true }))

const { tarballs } = usable(inject('packed'))
/** What a program installs itself where it uses an entry that needs it. */
const optional = packages.flatMap(({ devDependencies = {}, peerDependenciesMeta = {} }) =>
  Object.keys(peerDependenciesMeta).map(name => `${name}@${devDependencies[name]}`),
)

const installed = (name: string) => join(project, 'node_modules', name)
const add = (file: string, text: string) => writeFileSync(join(project, file), text)

beforeAll(async () => {
  mkdirSync(project)
  add('package.json', JSON.stringify({ name: 'empty', version: '1.0.0', private: true, type: 'module' }))
  const quiet = ['--no-audit', '--no-fund', '--no-update-notifier', '--prefer-offline', '--loglevel=error']
  await run('npm', ['install', ...quiet, ...tarballs, ...optional], { cwd: project, timeout: 150_000 })
})

describe.each(packages)('$name', ({ name, folder, version, publishConfig }) => {
  test('is installed as published: a few bundled files with maps and declarations, its licence, no sources and no tests', () => {
    const files = globSync('**/*', { cwd: installed(name), exclude: ['node_modules/**'], withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(entry => join(entry.parentPath, entry.name).slice(installed(name).length + 1))
    // The entry of actors only re-exports, and so has no map.
    const map = name === '@troupe/actors' ? 'dist/api.js.map' : 'dist/index.js.map'
    const expected = ['package.json', 'LICENSE', 'README.md', 'dist/index.js', map, 'dist/index.d.ts']
    expect(files).toEqual(expect.arrayContaining(expected))
    const known =
      /^(package\.json|LICENSE|README\.md|dist\/(start-folder-preload\.cjs|[\w-]+\.(js|js\.map|d\.ts)|LICENSES\.txt|(dashboard-page|template)\.json))$/
    expect(files.filter(file => !known.test(file))).toEqual([])
    expect(files.filter(file => file.endsWith('.js')).length).toBeLessThan(118)
    expect(manifestOf(installed(name))).toMatchObject({ name, version, exports: publishConfig.exports })
    expect(readFileSync(join(installed(name), 'package.json'), 'utf8')).not.toMatch(/workspace:|\.\/src/)
  })

  test('loads at most eight of its files at the start of a program or thread', () => {
    const dist = join(installed(name), 'dist')
    for (const start of globSync('{index,worker,start-open-system}.js', { cwd: dist })) {
      const loaded = new Set([start])
      for (const file of loaded) {
        const imports = readFileSync(join(dist, file), 'utf8').matchAll(
          /(?:^|; )(?:import|export) (?:[^;]* from )?"\.\/(.+?)"/gm,
        )
        for (const [, imported] of imports) loaded.add(imported!)
      }
      expect(loaded.size, [...loaded].join(', ')).toBeLessThanOrEqual(8)
    }
  })

  test('says where it comes from', () => {
    const directory = `packages/${basename(folder)}`
    expect(manifestOf(installed(name))).toMatchObject({
      homepage: `${REPOSITORY}/tree/HEAD/${directory}#readme`,
      repository: { type: 'git', url: `git+${REPOSITORY}.git`, directory },
      bugs: { url: `${REPOSITORY}/issues` },
    })
  })

  test('each of its entries loads', async () => {
    add(
      'entries.js',
      entriesOf({ name, publishConfig })
        .map(entry => `await import('${entry}')\n`)
        .join(''),
    )
    expect(await node(['entries.js'], { cwd: project })).toEqual({ stdout: '', stderr: '' })
  })

  test('publint and attw have nothing to say', async () => {
    const { stdout } = await run('publint', ['run', installed(name), '--pack', 'false', '--strict'], { cwd: project })
    expect(stdout).toContain('All good!')
    const tarball = tarballs.find(file => basename(file) === `${name.slice(1).replace('/', '-')}-${version}.tgz`)
    await run('attw', [tarball!, '--profile', 'esm-only'], { cwd: project }) // fails where it finds a problem
  })
})

test('all declarations compile, none of them skipped, and the README’s first program with them', async () => {
  add(
    'entries.ts',
    packages
      .flatMap(entriesOf)
      .map((entry, n) => `export * as e${n} from '${entry}'\n`)
      .join(''),
  )
  add('first.ts', first!.code)
  const strict = ['--noEmit', '--strict', '--target', 'esnext', '--module', 'nodenext', '--skipLibCheck', 'false']
  const fromNode = ['--types', 'node', '--typeRoots', join(root, 'node_modules/@types')]
  expect((await tsc([...strict, ...fromNode, 'entries.ts', 'first.ts'], { cwd: project })).stdout).toBe('')
})

test.each([
  ['https://git.example/us/troupe.git', 'https://git.example/us/troupe'],
  ['git+https://ann@git.example:8443/us/troupe/', 'https://git.example:8443/us/troupe'],
  ['ssh://git@git.example/us/troupe.git', 'https://git.example/us/troupe'],
  ['git@git.example:us/troupe.git', 'https://git.example/us/troupe'],
  ['/srv/troupe', undefined],
  ['../troupe.git', undefined],
  ['file:///srv/troupe', undefined],
  ['', undefined],
])('the page of the repository at %j is %j', (address, page) => expect(pageOf(address)).toBe(page))

// an installation from git has the root's dependencies alone
test('the root has what entries need that are used by few, as the packages have it', () => {
  const { peerDependenciesMeta = {}, devDependencies = {} } = manifestOf(root)
  const own = Object.keys(peerDependenciesMeta).map(name => `${name}@${devDependencies[name]}`)
  expect(own.toSorted()).toEqual([...new Set(optional)].toSorted())
})

test('gateways serve the client as one script, which works as it stands', async () => {
  add(
    'served.js',
    `
    import { behavior, createSystem } from '@troupe/actors'
    import { anyone, door, gateway } from '@troupe/actors/http'
    export const room = behavior(import.meta, { name: 'room', state: () => 1, handlers: { get: ctx => ctx.state } })
    const system = await createSystem({ threads: 0 })
    const api = gateway(system, { room: door(await system.spawn(room), { calls: ['get'], allow: anyone }) })
    const script = await (await api.fetch(new Request('http://localhost/client.js'))).text()
    const { client } = await import('data:text/javascript,' + encodeURIComponent(script))
    const error = await client(api).strange.ask.get().catch(error => error)
    console.log(await client(api).room.ask.get(), error.name, error.code)
    await system.close()
  `,
  )
  expect(await node(['served.js'], { cwd: project })).toEqual({ stdout: '1 TroupeError not-found\n', stderr: '' })
})

test("a page is typed by its gateway's declarations alone: its compiler reads nothing of Node.js", async () => {
  add(
    'server.ts',
    `
    import { behavior, createSystem, event } from '@troupe/actors'
    import { anyone, door, gateway } from '@troupe/actors/http'
    const said = event<{ text: string }>('said')
    const room = behavior(import.meta, { name: 'room', state: () => [''], handlers: { say: (ctx, text: string) => ctx.state.push(text) } })
    const system = await createSystem()
    const ref = await system.spawn(room)
    export const api = gateway(system, { room: door(ref, { calls: ['say'], events: { said }, allow: anyone, unchecked: true }) })
  `,
  )
  add(
    'page.ts',
    `
    import { client } from '@troupe/actors/client'
    import type { api } from './out/server.js'
    const { room } = client<typeof api>('/api')
    room.on('said', ({ text }) => (document.title = text.trim()))
    export const count: Promise<number> = room.ask.say('hello')
    // @ts-expect-error it is a text
    room.tell.say(5)
  `,
  )
  const strict = ['--strict', '--target', 'esnext', '--module', 'nodenext', '--skipLibCheck']
  const fromNode = ['--types', 'node', '--typeRoots', join(root, 'node_modules/@types')]
  const emit = ['--declaration', '--emitDeclarationOnly', '--outDir', 'out']
  await tsc([...strict, ...fromNode, ...emit, 'server.ts'], { cwd: project })
  const page = [...strict, '--noEmit', '--lib', 'esnext,dom', '--types', '', 'page.ts']
  expect((await tsc(page, { cwd: project })).stdout).toBe('')
})

test('all entries share one copy of every module', async () => {
  add(
    'shared.js',
    `
    import { ActorFault, behavior } from '@troupe/actors'
    import { simulate } from '@troupe/actors/testing'
    export const one = behavior(import.meta, { name: 'one', state: () => 1, handlers: { boom() { throw new Error('boom') } } })
    const error = await simulate(1, async system => (await system.spawn(one)).ask.boom().catch(error => error))
    console.log(error instanceof ActorFault, error.name)
  `,
  )
  expect((await node(['shared.js'], { cwd: project })).stdout).toBe('true ActorFault\n')
})

test('the HTTP client works in browsers: it loads nothing of Node.js, and the bundle that gateways serve is under 9.5 KiB', () => {
  const dist = join(installed('@troupe/actors'), 'dist')
  const loaded = new Set(['client.js'])
  for (const file of loaded) {
    for (const [, name] of readFileSync(join(dist, file), 'utf8').matchAll(/^(?:import|export)\b.*"(.+)";$/gm)) {
      expect(name, file).toMatch(/^\.\//)
      loaded.add(name!)
    }
  }
  expect(loaded.size).toBeGreaterThan(1) // errors are those of the whole package
  const page = readFileSync(join(dist, 'client-page.js'))
  expect(page.toString()).not.toMatch(/\bimport\b/)
  expect(gzipSync(page).length).toBeLessThan(9.5 * 1024)
})

test('what it has of others is part of it, with the licence; nothing that wants a build script is installed', async () => {
  expect(existsSync(installed('msgpackr'))).toBe(false)
  expect(readFileSync(join(installed('@troupe/actors'), 'dist/LICENSES.txt'), 'utf8')).toMatch(
    /msgpackr[^]+Permission is/,
  )
  const other = join(temporary, 'with-pnpm')
  mkdirSync(other)
  writeFileSync(join(other, 'package.json'), JSON.stringify({ name: 'empty', version: '1.0.0', type: 'module' }))
  await pnpm(['add', ...tarballs], { cwd: other }) // exits with 1 where a build script was left out
  writeFileSync(join(other, 'entry.js'), "import '@troupe/actors'\nimport '@troupe/ring'\n")
  expect(await node(['entry.js'], { cwd: other })).toEqual({ stdout: '', stderr: '' })
})

test('an error tells of the source, with --enable-source-maps', async () => {
  add('wrong.js', "import { createSystem } from '@troupe/actors'\nawait createSystem({ threads: -1 })\n")
  const said = await node(['--enable-source-maps', 'wrong.js'], { cwd: project }).catch(String)
  expect(said).toMatch(/src\/system\/[\w-]+\.ts:\d+/)
})

test("the README's first program runs as plain JavaScript, and prints what it does there", async () => {
  expect(first, 'README.md has a ```ts program').toBeDefined()
  expect(first!.code).toContain('createSystem')
  add('first.js', stripTypeScriptTypes(first!.code))
  const { stdout, stderr } = await node(['first.js'], { cwd: project })
  expect(stderr).toBe('')
  expect(stdout).toBe(first!.prints ?? stdout)
})

test('nodes over NATS need its client, and say so', async () => {
  add(
    'nats.js',
    `
    import { createSystem } from '@troupe/actors'
    import { nats } from '@troupe/actors/nats'
    await createSystem({ threads: 0, node: { name: 'a', over: nats({ servers: 'localhost' }), expect: 1 } }).catch(error => console.log(error.code, error.message))
  `,
  )
  const [there, away] = [installed('@nats-io'), join(project, 'nats-io')]
  renameSync(there, away)
  try {
    expect((await node(['nats.js'], { cwd: project })).stdout).toBe(
      'node-refused this node could not start: nats() needs the package @nats-io/transport-node: run npm install @nats-io/transport-node\n',
    )
  } finally {
    renameSync(away, there)
  }
})

test('actors run on other threads there', async () => {
  add(
    'threads.js',
    `
    import { threadId } from 'node:worker_threads'
    import { behavior, createSystem, thread } from '@troupe/actors'
    export const where = behavior(import.meta, {
      name: 'where',
      state: () => ({ asked: 0 }),
      handlers: { ask(ctx, by) { return { thread: threadId, asked: (ctx.state.asked += by) } } },
    })
    const system = await createSystem({ threads: 2 })
    const answers = []
    for (const n of [0, 1, 2]) answers.push(await (await system.spawn(where, undefined, { on: thread(n) })).ask.ask(n))
    await system.close()
    console.log(JSON.stringify(answers))
  `,
  )
  const { stdout, stderr } = await node(['threads.js'], { cwd: project })
  expect(stderr).toBe('')
  const answers = JSON.parse(stdout) as { thread: number; asked: number }[]
  expect(answers.map(({ asked }) => asked)).toEqual([0, 1, 2])
  expect(answers[0]!.thread).toBe(0)
  expect(new Set(answers.map(({ thread }) => thread)).size).toBe(3)
})
