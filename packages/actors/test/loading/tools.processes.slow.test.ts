// Threads under real tools: Vitest, Vite's development server, and a bundler. test/applications has whole frameworks.
import { troupe } from '@troupe/actors/vite'
import { build } from 'rolldown'
import { expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const VITEST = ['node_modules/vitest/vitest.mjs', 'run']
const VITEST_CONFIG = `import { troupe } from '@troupe/actors/vite'
  export default {
    plugins: [troupe()],
    resolve: { tsconfigPaths: true, alias: { '~': import.meta.dirname } },
    ssr: { resolve: { conditions: process.env.NODE_OPTIONS.match(/troupe-\\S+/g) ?? [] } },
    test: { testTimeout: 50_000, server: { deps: { external: [/packages.(actors|ring)/] } } },
  }`

test('a thread sees the same as Vitest, and warns only of the mocks that it misses', async () => {
  const folder = project({
    'vitest.config.js': VITEST_CONFIG,
    'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true, "paths": { "@/*": ["./*"] } } }',
    '.env': 'VITE_SHOP=corner',
    'node_modules/legacy/package.json': '{}',
    'node_modules/legacy/index.js': `module.exports = Object.fromEntries([['hidden', 7]])`,
    'phase.ts': `export enum Phase { Open = 'open' }\nexport type Name = string`,
    'parts/index.ts': `export * from '../phase.js'`,
    'data.json': '{ "size": 2 }',
    'hen.ts': `import { Egg, marked } from './egg'\n@marked(Egg) export class Hen {}`,
    'egg.ts': `import { Hen } from './hen'
      export const marked = by => target => { target.by = typeof by }
      @marked(Hen) export class Egg { constructor(readonly from = Hen.name) {} }`,
    'room.ts': `TROUPE
      import { hidden } from 'legacy'
      import { Name, Phase } from '@/phase'
      import { Phase as Bare } from './parts'
      import data, { size } from './data.json'
      import { Hen } from './hen'
      import { Egg } from './egg'
      export const look = async (_?: Name) => [
        new Set([Phase, Bare, (await import('~/phase')).Phase]), hidden, data, size, Hen.by, Egg.by, new Egg().from,
        __dirname, import.meta.env.VITE_SHOP, import.meta.env.MODE, /room.ts:(\\d+)/.exec(new Error().stack) !== null,
      ]
      export const looking = offload(import.meta, 'looking', look)
      ${defining('room', 'look()')}`,
    'bank.js': `export const charge = () => 'real'`,
    'mail.js': '',
    'till.js': `TROUPE\nimport { charge } from './bank'\n${defining('till', 'charge()')}`,
    'room.test.ts': `TROUPE
      import { expect, test, vi } from 'vitest'
      import { look, looking, room } from '@/room'
      vi.mock('./bank.js', () => ({ charge: () => 'pretended' }))
      vi.mock('./mail.js', () => ({}))
      test('room', async () => {
        const system = await createSystem({ threads: 1 })
        expect(await (await system.spawn(room, undefined, { on: thread(1) })).ask.get()).toEqual(await look())
        expect(await system.run(looking)).toEqual(await look())
        await system.spawn((await import('./till')).till)
        await system.close()
      })`,
  })
  const { stderr } = await runIn(folder, ...VITEST)
  expect(stderr.match(/(?<=Warning: ).*/g)).toEqual([
    'mocks do not reach other threads: there, till.js uses the real bank.js. Use createSystem({ threads: 0 }) in this test',
  ])
})

const DEVELOPMENT = {
  'price.ts': 'export enum Price { Tea = 3 }',
  'cart.ts': `TROUPE\nimport { Price } from './price'\n${defining('cart', 'Price.Tea')}`,
  'main.js': `import { once } from 'node:events'
    import { writeFileSync } from 'node:fs'
    import { troupe } from '@troupe/actors/vite'
    import { createServer } from 'vite'
    const ssr = { resolve: { externalConditions: process.env.NODE_OPTIONS.match(/troupe-\\S+/g) ?? [] } }
    const vite = await createServer({ plugins: [troupe()], ssr, server: { middlewareMode: true, ws: false, watch: null } })
    async function reload() {
      vite.moduleGraph.invalidateAll()
      const ref = await (await vite.ssrLoadModule('/system.ts')).actors()
      console.log(await ref.ask.get(), globalThis.starts)
    }
    await reload()
    await reload()
    writeFileSync('price.ts', 'export enum Price { Tea = 5 }')
    const warned = once(process, 'warning')
    await reload()
    await reload()
    if (globalThis.kept) console.log((await warned)[0].message)
    process.exit()`,
}

test.each([0, 1])('an edit restarts a shared system of %i threads, and a mere reload does not', async threads => {
  const system = `TROUPE\nimport { cart } from './cart'
    globalThis.starts ??= 0
    export const actors = sharedSystem(import.meta, { threads: ${threads} }, system => (starts++, system.spawn(cart)))`
  expect(await runIn(project({ ...DEVELOPMENT, 'system.ts': system }), 'main.js')).toEqual({
    stdout: '3 1\n3 1\n5 2\n5 2',
    stderr: '',
  })
})

test('a close that fails after an edit is a warning, and the next system starts', async () => {
  const system = `TROUPE\nimport { cart } from './cart'
    const stuck = behavior(import.meta, { name: 'stuck', state: () => 0, handlers: {}, stopping: () => new Promise(() => {}) })
    export const actors = sharedSystem(import.meta, { threads: 0 }, async system => {
      system.close = system.close.bind(system, { deadline: 50 })
      await system.spawn(stuck)
      return system.spawn(cart)
    })`
  const { stdout, stderr } = await runIn(project({ ...DEVELOPMENT, 'system.ts': system }), 'main.js')
  expect(stdout.match(/\d/g)).toEqual(['3', '3', '5', '5'])
  expect(stderr).toContain('TroupeWarning: sharedSystem: CloseIncomplete')
})

test('threads follow the edits of .env', async () => {
  const folder = project({
    'cart.ts': `TROUPE\n${defining('cart', `['VITE_SHOP', 'KEY', 'SITE'].map(name => import.meta.env[name]).join()`)}
      export const actors = sharedSystem(import.meta, { threads: 1 }, system => system.spawn(cart))`,
    'main.js': `import { writeFileSync } from 'node:fs'
      import { troupe } from '@troupe/actors/vite'
      import { createServer } from 'vite'
      for (const shop of ['a', 'b']) {
        writeFileSync('.env', 'VITE_SHOP=' + shop + '\\nKEY=key-$VITE_SHOP')
        const vite = await createServer({
          plugins: [troupe()],
          define: { 'import.meta.env.SITE': '"home"', 'import.meta.env.NONE': 'undefined' },
          ssr: { resolve: { externalConditions: process.env.NODE_OPTIONS.match(/troupe-\\S+/g) ?? [] } },
          server: { middlewareMode: true, ws: false, watch: null },
        })
        console.log(await (await (await vite.ssrLoadModule('/cart.ts')).actors()).ask.get())
      }
      process.exit()`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: 'a,,home\nb,,home', stderr: '' })
})

test('a system that outlives an edit warns of its old code', async () => {
  const system = `TROUPE\nimport { cart } from './cart'
    export const actors = async () => (await (globalThis.kept ??= createSystem({ threads: 1 }))).spawn(cart)`
  const { stdout } = await runIn(project({ ...DEVELOPMENT, 'system.ts': system }), 'main.js')
  expect(stdout).toMatch(/price\.ts has changed, .* sharedSystem\(\)/)
})

test.each([
  { plugins: [], minify: false, times: 2, warning: /bundle dist\/app\.js again, .* of invoices\.js.*troupe\(\)/ },
  { plugins: [], minify: true, times: 2, warning: /bundle dist\/app\.js again/ },
  { plugins: [troupe()], minify: false, times: 1, warning: /^$/ },
  { plugins: [troupe()], minify: true, times: 1, warning: /^$/ },
])('a bundle runs a side effect once, or warns (%#)', async ({ plugins, minify, times, warning }) => {
  const cwd = project({
    'invoices.js': `process.getBuiltinModule('node:fs').writeSync(1, 'sent')`,
    'price.js': 'export const price = Math.random()',
    'cart.js': `TROUPE\nimport { price } from './price.js'\n${defining('cart', 'price')}`,
    'app.js': `TROUPE\nimport './invoices.js'\nimport { cart } from './cart.js'
      const system = await createSystem({ threads: 1 })
      await system.spawn(cart)
      await system.close()`,
  })
  await build({ cwd, input: 'app.js', platform: 'node', external: /^@troupe\//, plugins, output: { minify } })
  expect(await runIn(cwd, 'dist/app.js')).toEqual({
    stdout: 'sent'.repeat(times),
    stderr: expect.stringMatching(warning),
  })
})

test.each([
  ['locales/de.js', 2],
  ['texts/de.json', 2],
  ['data/store.sqlite-wal', 1],
])('after a reload, an edit of %s behind a computed import means %i starts', async (file, starts) => {
  const folder = project({
    'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./*"] } } }',
    'cart.js': `TROUPE\nexport const load = name => [import(\`@/locales/\${name}\`), import(\`./texts/\${name}.json\`), import(\`./data/\${name}\`)]
      ${defining('cart', '1')}`,
    [file]: '1',
    'main.js': `TROUPE\nimport { writeFileSync } from 'node:fs'\nimport { setTimeout as sleep } from 'node:timers/promises'
      const define = () => behavior({ url: new URL('cart.js', import.meta.url).href, env: {} }, { name: 'cart', state: () => 0, handlers: {} })
      let starts = 0
      define()
      const actors = sharedSystem(import.meta, { threads: 0 }, () => starts++)
      await actors()
      await sleep(50)
      writeFileSync('${file}', '2')
      define()
      await actors()
      console.log(starts)
      await actors.close()`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: String(starts), stderr: '' })
})
