// A handler on a thread sees what the same function sees on the main thread, whatever the tool's settings do to it.
import { troupe } from '@troupe/actors/vite'
import { build } from 'rolldown'
import { expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const VITEST = ['node_modules/vitest/vitest.mjs', 'run']
const CONDITIONS = `process.env.NODE_OPTIONS.match(/troupe-\\S+/g) ?? []`
const SSR = `{ noExternal: ['kit'], resolve: { conditions: ${CONDITIONS}, externalConditions: ${CONDITIONS} } }`
const DEPS = `{ deps: { inline: ['kit'], external: [/packages.(actors|ring)/] } }`
/** What a tool without a module server passes for `import.meta`. */
const OF_TOOL = '{ url: import.meta.url, env: {} }'

const SETTINGS = `{
  plugins: [{
    name: 'generating',
    resolveId: id => (id === '$secrets' ? '\\0secrets' : undefined),
    load: id => (id === '\\0secrets' ? 'export const key = ["hush"]' : undefined),
  }],
  resolve: { alias: [{ find: '@', replacement: '/src' }, { find: /^~(.*)/, replacement: '/src/$1' }] },
  define: { __RELEASE__: '"r42"', 'LIMITS.max': '1 + 1', 'import.meta.env.SITE': '"home"', 'import.meta.edition': '7' },
  oxc: { jsx: { runtime: 'classic', pragma: 'h' } },
  ssr: ${SSR},
}`
const APPLICATION = {
  'tsconfig.json': '{ "compilerOptions": { "strict": true } }',
  '.env': 'VITE_SHOP=corner\nSECRET=no',
  'node_modules/kit/package.json': '{ "name": "kit", "type": "module", "exports": "./index.js" }',
  'node_modules/kit/index.js': `export { shop } from './shop'`,
  'node_modules/kit/shop.js': 'export const shop = import.meta.env.VITE_SHOP',
  'node_modules/compiled/package.json': '{ "name": "compiled" }',
  'node_modules/compiled/index.js': `exports.__esModule = true; exports.default = 'inner'; exports.named = 1`,
  'src/price.ts': 'export const price = { tea: 3 }',
  'src/note.txt': 'thanks',
  'src/rules/tax.ts': 'export default 19',
  'src/view.tsx': 'const h = tag => tag\nexport const view = <b />',
  'src/look.ts': `TROUPE
    import { key } from '$secrets'
    import { shop } from 'kit'; import compiled from 'compiled'
    import { price } from '@/price'
    import { price as same } from '~price'
    import note from './note.txt?raw'
    import { view } from './view'
    class Model { constructor(values: object) { Object.assign(this, values) } }
    class Item extends Model { price!: number }
    const env = import.meta.env
    export const look = async (name = 'price') => ({
      key, shop, note, view, field: new Item({ price: 3 }).price,
      instances: new Set([price, same, (await import(/* @vite-ignore */ './' + name + '.ts')).price]).size,
      rules: Object.values(import.meta.glob('./rules/*.ts', { eager: true, import: 'default' })),
      compiled: [typeof compiled, compiled.named], defined: [__RELEASE__, LIMITS.max, import.meta.env.SITE, import.meta.edition],
      env: [env.VITE_SHOP, env.SECRET, env.OF_TEST, env.MODE, env.DEV, env.SSR, env.BASE_URL],
    })
    interface Erased {
      line: number
    }
    export const line = offload(import.meta, 'line', () => /look.ts:(\\d+)/.exec(new Error().stack)[1])
    export const looking = offload(import.meta, 'looking', look)
    ${defining('looker', 'look()')}`,
  'src/compare.ts': `TROUPE
    import { deepEqual } from 'node:assert/strict'
    import { line, look, looker, looking } from './look'
    export async function compare() {
      const system = await createSystem({ threads: 1 })
      deepEqual(await (await system.spawn(looker, undefined, { on: thread(1) })).ask.get(), await look())
      deepEqual(await system.run(looking), await look())
      deepEqual(await system.run(line), '21')
      await system.close()
      process.stdout.write(JSON.stringify(await look()) + '\\n')
    }`,
}
const SEEN = '{"key":["hush"],"shop":"corner","note":"thanks","view":"b","field":3,"instances":1,"rules":[19]'

test("a thread sees what a route sees in Vite's development server", async () => {
  const main = `import { troupe } from '@troupe/actors/vite'
    import { createServer } from 'vite'
    delete process.env.VITEST
    const settings = ${SETTINGS}
    settings.plugins.push(troupe())
    const vite = await createServer({ ...settings, server: { middlewareMode: true, ws: false, watch: null } })
    await (await vite.ssrLoadModule('/src/compare.ts')).compare()
    console.log(JSON.stringify(process.env).match(/hush|corner|r42/))
    await vite.close()`
  const { stdout, stderr } = await runIn(project({ ...APPLICATION, 'main.js': main }), 'main.js')
  expect(stdout).toContain(SEEN)
  expect(stdout, 'no setting is in the environment, which child processes inherit').toMatch(/null$/)
  expect(stderr).toBe('')
})

test.each(['forks', 'threads'])(
  'a thread sees what a test sees in the %s of Vitest, without the plugin',
  async pool => {
    const folder = project({
      ...APPLICATION,
      'vitest.config.js': `export default { ...${SETTINGS}, test: { pool: '${pool}', env: { OF_TEST: 'a' }, server: ${DEPS} } }`,
      'look.test.ts': `import { test } from 'vitest'\nimport { compare } from '@/compare'\ntest('look', compare, 60_000)`,
    })
    const { stdout, stderr } = await runIn(folder, ...VITEST)
    expect(stdout).toContain(SEEN)
    expect(stderr).toBe('')
  },
)

test('Vitest goes on after an upgrade of an actor on its own thread', async () => {
  const folder = project({
    'vitest.config.js': `export default { ssr: ${SSR}, test: { server: ${DEPS} } }`,
    'cart.ts': `TROUPE\n${defining('cart', '1')}`,
    'next.ts': `TROUPE\n${defining('cart', '2').replace('state:', 'version: 2, upgrade: state => state, state:')}`,
    'cart.test.ts': `TROUPE\nimport { expect, test } from 'vitest'\nimport { cart } from './cart'
      test('upgrade', async () => {
        const system = await createSystem({ threads: 1 })
        const ref = await system.spawn(cart, undefined, { on: thread(0) })
        await system.upgrade(new URL('next.ts', import.meta.url))
        expect(await ref.ask.get()).toBe(2)
        await system.close()
      }, 60_000)`,
  })
  expect((await runIn(folder, ...VITEST)).stdout).toMatch(/Tests +1 passed/)
})

test('two projects of one workspace keep their own meaning of an alias, also in a package that they share', async () => {
  const filesOf = (name: string): Record<string, string> => ({
    [`${name}/vitest.config.js`]: `import { troupe } from '@troupe/actors/vite'
      export default { plugins: [troupe()], resolve: { alias: { '@': '/src' } }, ssr: ${SSR}, test: { server: ${DEPS} } }`,
    [`${name}/src/name.ts`]: `export default '${name}'`,
    [`${name}/name.test.ts`]: `TROUPE\nimport { expect, test } from 'vitest'\nimport { named } from '../shared/named'
      test('name', async () => {
        const system = await createSystem({ threads: 1 })
        expect(await (await system.spawn(named, undefined, { on: thread(1) })).ask.get()).toBe('${name}')
        await system.close()
      }, 60_000)`,
  })
  const folder = project({
    'vitest.config.js': `export default { test: { projects: ['shop', 'blog'] } }`,
    'shared/named.ts': `TROUPE\nimport name from '@/name'\n${defining('named', 'name')}`,
    ...filesOf('shop'),
    ...filesOf('blog'),
  })
  expect((await runIn(folder, ...VITEST)).stdout).toMatch(/Tests +2 passed/)
})

test.each([0, 1])(
  'an edit of a file that only Vite can import restarts a shared system with %i threads',
  async threads => {
    const folder = project({
      'note.txt': 'old',
      'cart.ts': `TROUPE\nconst notes = import.meta.glob('./*.txt', { eager: true, query: '?raw', import: 'default' })
      ${defining('cart', `notes['./note.txt']`)}
      export const actors = sharedSystem(import.meta, { threads: ${threads} }, system => (console.log('start'), system.spawn(cart)))`,
      'route.ts': `export { actors } from './cart'`,
      'main.js': `import { writeFileSync } from 'node:fs'
      import { troupe } from '@troupe/actors/vite'
      import { createServer } from 'vite'
      const vite = await createServer({ plugins: [troupe()], logLevel: 'warn', ssr: ${SSR}, server: { middlewareMode: true, ws: false, watch: null } })
      const get = async () => (await (await vite.ssrLoadModule('/route.ts')).actors()).ask.get()
      console.log(await get())
      for (const file of ['/route.ts', '/note.txt']) {
        if (file === '/note.txt') writeFileSync('note.txt', 'new')
        vite.watcher.emit('change', process.cwd() + file)
        vite.moduleGraph.invalidateAll()
        console.log(await get())
      }
      process.exit()`,
    })
    expect(await runIn(folder, 'main.js')).toEqual({ stdout: 'start\nold\nold\nstart\nnew', stderr: '' })
  },
)

test('a route gets an edited module although a thread has loaded it first', async () => {
  const folder = project({
    'label.ts': `export default 'old'`,
    'cart.ts': `TROUPE\nexport const label = async () => (await import('./label')).default
      ${defining('cart', 'label()')}
      export const actors = sharedSystem(import.meta, { threads: 1 }, system => system.spawn(cart, undefined, { on: thread(1) }))`,
    'main.js': `import { writeFileSync } from 'node:fs'
      import { setTimeout as sleep } from 'node:timers/promises'
      import { troupe } from '@troupe/actors/vite'
      import { createServer } from 'vite'
      const vite = await createServer({ plugins: [troupe()], logLevel: 'warn', ssr: ${SSR}, server: { middlewareMode: true, ws: false, watch: null } })
      async function print() {
        const { actors, label } = await vite.ssrLoadModule('/cart.ts')
        console.log(await (await actors()).ask.get(), await label())
      }
      await print()
      writeFileSync('label.ts', "export default 'new'")
      vite.watcher.emit('change', process.cwd() + '/label.ts')
      while (vite.moduleGraph.getModuleById(process.cwd() + '/cart.ts').ssrTransformResult) await sleep(10)
      await print()
      process.exit()`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: 'old old\nnew new', stderr: '' })
})

test('a file that is added to a glob, or deleted from it, restarts a shared system', async () => {
  const folder = project({
    'rules/tax.ts': '',
    'cart.ts': `TROUPE\nconst rules = import.meta.glob('./rules/*.ts', { eager: true })
      ${defining('cart', 'Object.keys(rules).length')}
      export const actors = sharedSystem(import.meta, { threads: 1 }, system => system.spawn(cart, undefined, { on: thread(1) }))`,
    'main.js': `import { rmSync, writeFileSync } from 'node:fs'
      import { troupe } from '@troupe/actors/vite'
      import { createServer } from 'vite'
      let updated
      const last = { name: 'last', hotUpdate: { order: 'post', handler() { if (this.environment.name === 'ssr') updated() } } }
      const vite = await createServer({ plugins: [troupe(), last], logLevel: 'warn', ssr: ${SSR}, server: { middlewareMode: true, ws: false, watch: null } })
      const get = async () => (await (await vite.ssrLoadModule('/cart.ts')).actors()).ask.get()
      console.log(await get())
      for (const [event, edit] of [['add', file => writeFileSync(file, '')], ['unlink', rmSync]]) {
        edit('rules/fee.ts')
        await new Promise(done => { updated = done; vite.watcher.emit(event, process.cwd() + '/rules/fee.ts') })
        vite.moduleGraph.invalidateAll()
        console.log(await get())
      }
      process.exit()`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: '1\n2\n1', stderr: '' })
})

/** The main thread has what a bundler would make of cart.js. */
const bundled = (meta = OF_TOOL): string => `TROUPE
  ${defining('cart', '0', meta.replace('import.meta.url', `new URL('cart.js', import.meta.url).href`))}
  const system = await createSystem({ threads: 1 })
  system.on('spawnFailed', () => {})
  console.log(await system.spawn(cart, undefined, { on: thread(1) }).then(ref => ref.ask.get()).catch(String))
  await system.close()`

test('a thread loads packages that only a bundler can, and evaluates each file once', async () => {
  const sources = {
    extension: `export { one as default } from 'plain/one'`,
    folder: `export { one as default } from './parts'`,
    hidden: `export { hidden as default } from 'legacy'`,
    json: `import data from './one.json'\nexport default data`,
    marked: `import 'server-only'\nexport default 1`,
    requiring: `export default require('legacy').hidden`,
    styled: `import './look.css'\nexport default 1`,
    outer: `export { default } from 'extension'`,
  }
  const names = Object.keys(sources)
  const folder = project({
    ...Object.fromEntries(
      names.map(name => [`node_modules/${name}/package.json`, '{ "type": "module", "main": "index.js" }']),
    ),
    ...Object.fromEntries(Object.entries(sources).map(([name, text]) => [`node_modules/${name}/index.js`, text])),
    'node_modules/plain/package.json': '{ "type": "module" }',
    'node_modules/plain/one.js': 'export const one = (globalThis.loads = (globalThis.loads ?? 0) + 1)',
    'node_modules/folder/parts/index.js': `export * from 'plain/one.js'`,
    'node_modules/json/one.json': '1',
    'node_modules/styled/look.css': 'b { color: red }',
    'node_modules/legacy/package.json': '{}',
    'node_modules/legacy/index.js': `module.exports = Object.fromEntries([['hidden', 1]])`,
    'node_modules/server-only/index.js': `throw new Error('not in a client component')`,
    'cart.js': `TROUPE\n${names.map(name => `import ${name} from '${name}'`).join('\n')}
      ${defining('cart', `[${names.join()}, loads].join('')`)}`,
    'main.js': bundled(),
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: '1'.repeat(names.length + 1), stderr: '' })
})

test('a package that fails for a reason of its own runs once', async () => {
  const folder = project({
    'node_modules/broken/index.js': `throw new Error('down ' + (globalThis.loads = (globalThis.loads ?? 0) + 1))`,
    'cart.js': `TROUPE\nimport 'broken'\n${defining('cart', '1')}`,
    'main.js': bundled(),
  })
  expect((await runIn(folder, 'main.js')).stdout).toContain('fails there: Error: down 1.')
})

test('without the plugin, a missing entry of import.meta.env is a warning', async () => {
  const folder = project({
    'cart.js': `TROUPE\n${defining('cart', '[import.meta.env.SSR, import.meta.env.VITE_SHOP].join()')}`,
    'main.js': `delete process.env.VITEST\n${bundled()}`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({
    stdout: 'true,',
    stderr: expect.stringMatching(/import\.meta\.env\.VITE_SHOP\. Add the plugin troupe\(\)/),
  })
})

test.each([
  { steps: 'set(); await start()', stdout: 'hush,true', stderr: /^$/ },
  { steps: 'await start(); set()', stdout: ',false', stderr: /started before SvelteKit has read its variables/ },
])("threads of a build get the values of SvelteKit's setters, or warn: $steps", async ({ steps, stdout, stderr }) => {
  const cwd = project({
    'node_modules/@sveltejs/kit/index.js': `export let env = {}, building = false
      export function set_private_env(given) { env = given }
      export function set_building() { building = true }`,
    'cart.js': `TROUPE\nimport { building, env } from '@sveltejs/kit'\n${defining('cart', '[env.KEY, building].join()')}`,
    'app.js': `TROUPE\nimport { set_building, set_private_env } from '@sveltejs/kit'\nimport { cart } from './cart.js'
      let system, ref
      const set = () => (set_private_env({ KEY: 'hush' }), set_building())
      const start = async () => (ref = await (system = await createSystem({ threads: 1 })).spawn(cart, undefined, { on: thread(1) }))
      ${steps}
      console.log(await ref.ask.get())
      await system.close()`,
  })
  await build({ cwd, input: 'app.js', platform: 'node', external: /^@troupe\//, plugins: [troupe()] })
  expect(await runIn(cwd, 'dist/app.js')).toEqual({ stdout, stderr: expect.stringMatching(stderr) })
})

test.each([
  { setter: 'set_private_env', reader: 'cart.js', stderr: /^$/ },
  { setter: 'renamed', reader: 'app.js', stderr: /^$/ },
  { setter: 'renamed', reader: 'cart.js', stderr: /dynamic.private is empty in handlers.* process.env in cart.js/ },
])('a build warns if threads need a setter of SvelteKit that it has not found: $setter, $reader', async given => {
  const reading = (file: string): string =>
    file === given.reader ? `import { env } from '$env/dynamic/private'\nconsole.log(env)` : ''
  const cwd = project({
    'node_modules/@sveltejs/kit/index.js': `export let env\nexport function ${given.setter}(given) { env = given }`,
    'cart.js': `TROUPE\n${reading('cart.js')}\n${defining('cart', '1')}`,
    'app.js': `import './cart.js'\n${reading('app.js')}`,
    'main.js': `import { troupe } from '@troupe/actors/vite'
      import { build } from 'vite'
      const alias = { '$env/dynamic/private': process.cwd() + '/node_modules/@sveltejs/kit/index.js' }
      await build({ plugins: [troupe()], resolve: { alias }, build: { ssr: 'app.js' }, logLevel: 'error' })`,
  })
  expect((await runIn(cwd, 'main.js')).stderr).toMatch(given.stderr)
})

test("SvelteKit's read() works in a route, and names the way out in a handler", async () => {
  const cwd = project({
    'node_modules/@sveltejs/kit/index.js': `export function read() { __SVELTEKIT_TRACK__('$app/server:read'); return 'mail' }`,
    'cart.js': `TROUPE\nimport { read } from '@sveltejs/kit'\n${defining('cart', 'read()')}`,
    'app.js': `TROUPE\nimport { read } from '@sveltejs/kit'\nimport { cart } from './cart.js'
      globalThis.__SVELTEKIT_TRACK__ = () => {}
      const system = await createSystem({ threads: 1 })
      console.log(read(), await (await system.spawn(cart, undefined, { on: thread(1) })).ask.get().catch(String))
      await system.close()`,
  })
  await build({ cwd, input: 'app.js', platform: 'node', external: /^@troupe\//, plugins: [troupe()] })
  expect((await runIn(cwd, 'dist/app.js')).stdout).toMatch(/^mail .*only in routes.*'\?raw'/)
})
