// What withTroupe ships and passes on, without Next.js itself. test/applications has the framework.
import { expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const configOf = (options: string): string =>
  `import { withTroupe } from '@troupe/actors/next'\nexport default withTroupe(${options})`
const BUILD = `import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
  process.env.NEXT_PUBLIC_SHOP = 'of the build'
  process.env.TURBOPACK = '1'
  const config = await (await import('./web/next.config.js')).default('phase-production-build')
  const distDir = 'web/' + (config.distDir ?? '.next')
  rmSync(distDir, { recursive: true, force: true })
  await config.compiler.runAfterProductionCompile({ projectDir: import.meta.dirname + '/web' })
  mkdirSync(distDir, { recursive: true })
  writeFileSync(distDir + '/required-server-files.json', JSON.stringify({ config }))
  console.log(JSON.stringify(config.outputFileTracingIncludes['/**']))`

test('a build from another folder ships what handlers import, by computed names too, and no optional peer', async () => {
  const shipped = {
    'web/tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./src/*"] } } }',
    'web/src/mailer.ts': `TROUPE
      import 'orm'
      const all = (name: string) => [
        import(\`./locales/\${name}.json\`), import('./themes/' + name + '.ts'), import(\`@/steps/\${name}\`),
        import(\`dates/locale/\${name}.js\`), new URL('./logo.svg', import.meta.url),
      ]
      ${defining('mailer', `all('de')`)}`,
    'web/src/locales/de.json': '{}',
    'web/src/themes/dark.ts': `import '../colors'`,
    'web/src/colors.ts': '',
    'web/src/steps/first.ts': '',
    'web/src/logo.svg': '',
    'web/node_modules/dates/package.json': '{}',
    'web/node_modules/dates/locale/de.js': '',
    'web/node_modules/orm/package.json':
      '{ "peerDependencies": { "cli": "1" }, "peerDependenciesMeta": { "cli": { "optional": true } } }',
    'web/node_modules/orm/index.js': '',
  }
  const folder = project({
    ...shipped,
    'web/src/locales/notes.txt': '',
    'web/src/page.ts': '',
    'web/node_modules/orm/index.js.map': '',
    'web/node_modules/cli/package.json': '{}',
    'web/next.config.js': configOf('{}'),
    'build.js': BUILD,
  })
  const globs = JSON.parse((await runIn(folder, 'build.js')).stdout) as string[]
  expect(globs.map(glob => glob.replace('.', 'web')).toSorted()).toEqual(
    [...Object.keys(shipped), 'web/node_modules/.cache/troupe/always.json'].toSorted(),
  )
})

test("a build passes over its previous output, and over folders that have a script's name", async () => {
  const cart = `TROUPE\n${defining('cart', '1')}`
  const folder = project({
    'web/next.config.js': configOf(`{ distDir: 'out' }`),
    'web/app/out/cart.js': cart,
    'web/out/standalone/cart.js': cart,
    'web/app/widget.js/route.js': '',
    'build.js': BUILD,
  })
  expect((await runIn(folder, 'build.js')).stdout).toBe('["./app/out/cart.js"]')
})

test.each([
  ['outputFileTracingRoot: top', /"..\/shared\/price.js"/],
  ['turbopack: { root: top }', /"..\/shared\/price.js"/],
])('a build ships the files above its lock file with %s', async (option, shipped) => {
  const folder = project({
    'web/package-lock.json': '{}',
    'web/next.config.js': `const top = import.meta.dirname + '/..'\n${configOf(`{ output: 'standalone', ${option} }`)}`,
    'web/cart.js': `TROUPE\nimport '../shared/price.js'\n${defining('cart', '1')}`,
    'shared/price.js': '',
    'build.js': BUILD,
  })
  expect(await runIn(folder, 'build.js')).toEqual({ stdout: expect.stringMatching(shipped), stderr: '' })
})

test.each([
  [`{ output: 'standalone' }`, /lack shared\/price.js, which threads load.*outputFileTracingRoot/],
  ['{}', /^$/],
])('a build warns if its output cannot have a source that threads load: %s', async (options, warning) => {
  const folder = project({
    'web/package-lock.json': '{}',
    'web/next.config.js': configOf(options),
    'web/cart.js': `TROUPE\nimport '../shared/price.js'\n${defining('cart', '1')}`,
    'shared/price.js': '',
    'build.js': BUILD,
  })
  expect((await runIn(folder, 'build.js')).stderr).toMatch(warning)
})

test.each([
  ['next dev', 'of the server', `await configure('phase-development-server')`],
  ['next start', 'of the build', `await configure('phase-production-server')`],
  [
    'next start with new, read-only packages',
    'of the build',
    `rmSync('web/node_modules', { recursive: true })
    writeFileSync('web/node_modules', '')
    await configure('phase-production-server')`,
  ],
  [
    'the standalone server',
    'of the build',
    `process.chdir('web')
    const { config } = JSON.parse(readFileSync('.next/required-server-files.json'))
    process.env.__NEXT_PRIVATE_STANDALONE_CONFIG = JSON.stringify(config)`,
  ],
])('under %s, a handler has the settings of next.config, and NEXT_PUBLIC_… %s', async (_, shop, start) => {
  const reply = `[process.env.NEXT_PUBLIC_SHOP, process.env.RELEASE, globalThis.LIMIT, ...(await Promise.all([import('price'), import('#lib/tax')])).map(one => one.default)]`
  const folder = project({
    'web/next.config.js': configOf(`{
      env: { RELEASE: 'r42' },
      compiler: { defineServer: { LIMIT: 7 } },
      typescript: { tsconfigPath: 'tsconfig.web.json' },
      turbopack: { resolveAlias: { price: './lib/price.ts', 'node:fs': { browser: './empty.js' } } },
    }`),
    'web/tsconfig.web.json': '{ "compilerOptions": { "paths": { "#lib/*": ["./lib/*"] } } }',
    'web/lib/price.ts': 'export default 3',
    'web/lib/tax.ts': 'export default 1',
    'web/about.js': `TROUPE\nimport 'node:fs'\n${defining('about', reply, '{ url: import.meta.url, env: {} }')}`,
    'build.js': BUILD,
    'serve.js': `TROUPE
      import { readFileSync, rmSync, writeFileSync } from 'node:fs'
      import configure from './web/next.config.js'
      Object.assign(process.env, { NEXT_PUBLIC_SHOP: 'of the server', RELEASE: 'other', TURBOPACK: '1' })
      ${start}
      const system = await createSystem({ threads: 1 })
      const ref = await system.spawn((await import('./web/about.js')).about, undefined, { on: thread(1) })
      console.log(JSON.stringify(await ref.ask.get()))
      await system.close()`,
  })
  await runIn(folder, 'build.js')
  expect(await runIn(folder, 'serve.js')).toEqual({ stdout: JSON.stringify([shop, 'r42', 7, 3, 1]), stderr: '' })
})

test.each([
  { bundler: 'Turbopack', options: '"target": "es2017"', id: 'undefined' },
  { bundler: 'webpack', options: '"target": "es2022"', id: '1' },
  { bundler: 'webpack', options: '"target": "es2017", "useDefineForClassFields": true', id: 'undefined' },
])('threads compile class fields as $bundler does with $options', async ({ bundler, options, id }) => {
  const folder = project({
    'tsconfig.json': `{ "compilerOptions": { ${options} } }`,
    'next.config.js': configOf('{}'),
    'row.ts': 'class Base { constructor() { this.id = 1 } }\nexport class Row extends Base { id!: number }',
    'main.js': `import configure from './next.config.js'
      process.env.TURBOPACK = '${bundler === 'Turbopack' ? '1' : ''}'
      await configure('phase-development-server')
      await import('./serve.js')`,
    'table.js': `TROUPE\n${defining('table', `new (await import('./row.ts')).Row().id`, '{ url: import.meta.url, env: {} }')}`,
    'serve.js': `TROUPE
      import { table } from './table.js'
      const system = await createSystem({ threads: 1 })
      console.log(String(await (await system.spawn(table, undefined, { on: thread(1) })).ask.get()))
      await system.close()`,
  })
  expect((await runIn(folder, 'main.js')).stdout).toBe(id)
})

test('a shared system restarts when Next.js has loaded an edit of .env, and not before', async () => {
  const folder = project({
    '.env': 'SHOP=corner',
    'next.config.js': configOf('{}'),
    'about.js': `TROUPE\n${defining('about', `process.env.SHOP ?? 'none'`)}`,
    'main.js': `TROUPE
      import { writeFileSync } from 'node:fs'
      import { about } from './about.js'
      import configure from './next.config.js'
      process.env.SHOP = 'corner'
      await configure('phase-development-server')
      let starts = 0
      const actors = sharedSystem(import.meta, { threads: 1 }, system => (starts++, system.spawn(about, undefined, { on: thread(1) })))
      const edits = [
        () => {},
        () => writeFileSync('.env', 'SHOP=mall'),
        () => (process.env.SHOP = 'mall'),
        () => writeFileSync('.env', ''),
        () => delete process.env.SHOP,
      ]
      for (const edit of edits) {
        edit()
        console.log(await (await actors()).ask.get(), starts)
      }
      await actors.close()`,
  })
  const { stdout } = await runIn(folder, 'main.js')
  expect(stdout.split('\n')).toEqual(['corner 1', 'corner 1', 'mall 2', 'mall 2', 'none 3'])
})

test('a shared system restarts after an edit of a file behind import(), which Next.js reloads by itself', async () => {
  const reply = `[await import('./lazy.js'), await import(\`@/locales/\${'de'.trim()}\`)].map(one => one.default).join()`
  const folder = project({
    'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./src/*"] } } }',
    'next.config.js': configOf('{}'),
    'lazy.js': 'export default 1',
    'job.js': `TROUPE\nimport './src/limit.js'\nexport const job = offload(import.meta, 'job', () => 1)`,
    'src/limit.js': '',
    'src/locales/de.js': 'export default 1',
    'about.js': `TROUPE\n${defining('about', reply, '{ url: import.meta.url, env: {} }')}`,
    'main.js': `TROUPE
      import { writeFileSync } from 'node:fs'
      import { about } from './about.js'
      import configure from './next.config.js'
      await configure('phase-development-server')
      let starts = 0
      const actors = sharedSystem(import.meta, { threads: 1 }, system => (starts++, system.spawn(about, undefined, { on: thread(1) })))
      await import('./job.js'.trim())
      for (const file of ['page.js', 'lazy.js', 'src/locales/de.js', 'src/other.js', 'src/limit.js']) {
        writeFileSync(file, 'export default 2')
        console.log(await (await actors()).ask.get(), starts)
      }
      await actors.close()`,
  })
  expect((await runIn(folder, 'main.js')).stdout.split('\n')).toEqual(['1,1 1', '2,1 2', '2,2 3', '2,2 3', '2,2 4'])
})

test('an edit of the set-up restarts a shared system, although a lazy file has restarted it just before', async () => {
  const folder = project({
    'next.config.js': configOf('{}'),
    'texts/package.json': '{}',
    'texts/de.json': '1',
    'system.js': `export const text = name => import(\`texts/\${name}.json\`)`,
    'main.js': `TROUPE
      import { symlinkSync, writeFileSync } from 'node:fs'\nimport { setTimeout as sleep } from 'node:timers/promises'
      import configure from './next.config.js'
      symlinkSync('../texts', 'node_modules/texts')
      await configure('phase-development-server')
      await sleep(50)
      let starts = 0
      const evaluate = version => sharedSystem({ url: new URL('system.js', import.meta.url).href, env: {} }, { threads: 0 }, () => version + ++starts)
      const actors = evaluate('old')
      console.log(await actors())
      await sleep(50)
      writeFileSync('texts/de.json', '2')
      writeFileSync('system.js', '\\n', { flag: 'a' })
      console.log(await actors(), await actors(), await evaluate('new')(), await evaluate('same')())
      await actors.close()`,
  })
  expect((await runIn(folder, 'main.js')).stdout).toBe('old1\nold2 old2 new3 new3')
})

test("a build leaves Troupe's stores out of the output, open or closed, and no other database", async () => {
  const folder = project({
    'next.config.js': configOf('{}'),
    'main.js': `TROUPE\nimport { DatabaseSync } from 'node:sqlite'\nimport { persistent, sqlite } from '@troupe/actors/persistent'
      import configure from './next.config.js'
      await (await createSystem({ threads: 0, store: sqlite('closed.db') })).close()
      const system = await createSystem({ threads: 0, dataDir: 'data' })
      ${defining('cart', '0')}
      await (await system.spawn(sharded(persistent(cart)))).at('ann').ask.get()
      new DatabaseSync('store.sqlite').exec('create table seed (name text)')
      const { outputFileTracingExcludes } = await configure('phase-production-build')
      console.log(outputFileTracingExcludes['/**'].filter(path => !/-(wal|shm)$/.test(path)).sort().join())
      await system.close()`,
  })
  expect((await runIn(folder, 'main.js')).stdout).toBe('./closed.db,./data/store.sqlite')
})

test('next start warns of a source that threads load and that has changed since the build', async () => {
  const folder = project({
    'web/next.config.js': configOf('{}'),
    'web/cart.js': `TROUPE\nimport './price.js'\n${defining('cart', '1')}`,
    'web/price.js': '',
    'web/page.js': '',
    'build.js': BUILD,
    'serve.js': `import { writeFileSync } from 'node:fs'\nimport configure from './web/next.config.js'
      writeFileSync(process.argv[2], 'edited')
      await configure('phase-production-server')`,
  })
  await runIn(folder, 'build.js')
  expect((await runIn(folder, 'serve.js', 'web/page.js')).stderr).toBe('')
  expect((await runIn(folder, 'serve.js', 'web/price.js')).stderr).toContain('price.js has changed since the build')
})

test('the build fails if withTroupe has taken another folder for the project', async () => {
  const folder = project({
    'shared.js': configOf('{}'),
    'web/next.config.js': `export { default } from '../shared.js'`,
    'build.js': BUILD,
  })
  await expect(runIn(folder, 'build.js')).rejects.toThrow(/Call it in the next\.config of \S+web/)
})

test.each([
  ['underscore', /^[^\n]*threads load the package 'underscore'[^\n]*\n[^\n]*\n$/],
  ['node:fs', /^$/],
])(`webpack's alias for an installed package is a warning only if threads import that (%s)`, async (name, warning) => {
  const folder = project({
    'node_modules/underscore/index.js': '',
    'about.js': `TROUPE\nimport '${name}'\n${defining('about', '1')}`,
    'next.config.js': configOf(`{ webpack: config => ({ ...config, resolve: { alias: { underscore: 'lodash' } } }) }`),
    'main.js': `import configure from './next.config.js'
      class DefinePlugin { static runtimeValue() {} }
      const { webpack } = await configure('phase-development-server')
      webpack({ plugins: [] }, { nextRuntime: 'nodejs', webpack: { DefinePlugin } })`,
  })
  expect((await runIn(folder, 'main.js')).stderr).toMatch(warning)
})

test.each([
  ['process.env.BUILD_ID', true, /^[^\n]*process.env.BUILD_ID[^\n]*about.js[^\n]*defineServer[^\n]*\n[^\n]*\n$/],
  ['process.env.REGION', true, /process.env.REGION/],
  ['process.env.SHOP', true, /process.env.SHOP/],
  ['process.env.PATH', false, /process.env.PATH/],
  ['process.env.PATH + process.env.BUILD_ID_OF_CI + process.env.RELEASE + Buffer.name', true, /^$/],
])(`a constant of a plugin for webpack is a warning only if threads may lack it (%s)`, async (reply, dev, warning) => {
  const plugins = `new webpack.DefinePlugin({ 'process.env.BUILD_ID': '"b7"', 'process.env.RELEASE': '"r1"' }),
    new webpack.DefinePlugin({ 'process.env': '{ "SHOP": "corner" }' }),
    new webpack.EnvironmentPlugin(['REGION', 'PATH']),
    { definitions: { Buffer: ['buffer', 'Buffer'] } }`
  const folder = project({
    'about.js': `TROUPE\n${defining('about', reply)}`,
    'next.config.js': configOf(
      `{ env: { RELEASE: 'r1' }, webpack: (config, { webpack }) => (config.plugins.push(${plugins}), config) }`,
    ),
    'main.js': `import configure from './next.config.js'
      class DefinePlugin { constructor(definitions) { this.definitions = definitions } static runtimeValue() {} }
      class EnvironmentPlugin { constructor(keys) { this.keys = keys } }
      const { webpack } = await configure('phase-development-server')
      webpack({ plugins: [] }, { dev: ${dev}, nextRuntime: 'nodejs', webpack: { DefinePlugin, EnvironmentPlugin } })`,
  })
  expect((await runIn(folder, 'main.js')).stderr).toMatch(warning)
})
