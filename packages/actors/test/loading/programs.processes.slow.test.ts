// Programs whose modules are evaluated twice, fail for a while, or import their system.
import { describe, expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const main = (body: string, imports = ''): string => `TROUPE
  ${imports}
  const system = await createSystem({ threads: 1 })
  for (const event of ['spawnFailed', 'deadLetter']) system.on(event, () => {})
  const get = what => system.spawn(what, undefined, { on: thread(1) }).then(ref => ref.ask.get()).catch(String)
  ${body}
  await system.close()`
const linesOf = async (files: Record<string, string>, ...flags: string[]): Promise<string[]> =>
  (await runIn(project(files), ...flags, 'main.js')).stdout.split('\n')
/** What a tool passes for `import.meta`. */
const OF_TOOL = `{ url: import.meta.url.split('?')[0], env: {} }`
const ON_THREAD = `!process.getBuiltinModule('node:worker_threads').isMainThread`

describe.each([
  ['Node.js', 'import.meta'],
  ['a tool', OF_TOOL],
])('in an application that %s has loaded', (_, meta) => {
  test('both copies of a module work', async () => {
    const lines = await linesOf({
      'actors.js': `TROUPE\nconst meta = ${meta}\n${defining('one', '1', 'meta')}
        export const job = goroutine(meta, 'job', async () => 2)
        export const hash = offload(meta, 'hash', () => 3)`,
      'main.js': main(`for (const copy of ['page', 'route', 'page']) {
        const { one, job, hash } = await import('./actors.js?' + copy)
        const group = await system.spawn(sharded(one))
        console.log(await get(one), await system.go(job()).done, await system.run(hash), await group.at('a').ask.get())
      }`),
    })
    expect(lines).toEqual(['1 2 3 1', '1 2 3 1', '1 2 3 1'])
  })

  test('one name twice in a module is refused', async () => {
    const lines = await linesOf({
      'actors.js': `TROUPE\n${defining('one', '1', meta)}\n${defining('one', '2', meta).replace('one', 'two')}`,
      'main.js': main('console.log(await get(one))', `import { one } from './actors.js'`),
    })
    expect(lines).toEqual([expect.stringContaining(`defines two behaviors or goroutines named 'one'`)])
  })

  test('a passing failure names the behavior, and only what has failed runs again', async () => {
    const lines = await linesOf({
      'sound.js': 'globalThis.loads = (globalThis.loads ?? 0) + 1',
      'config.js': `import { existsSync } from 'node:fs'\nif (${ON_THREAD} && !existsSync('up')) throw new Error('down')`,
      'cart.js': `TROUPE\nimport './sound.js'\nimport './config.js'\n${defining('cart', 'loads', meta)}`,
      'main.js': main(
        `console.log(await system.spawn(sharded(cart)).catch(String))
        writeFileSync('up', '')
        console.log(await (await system.spawn(sharded(cart))).at('a').ask.get())`,
        `import { writeFileSync } from 'node:fs'\nimport { cart } from './cart.js'`,
      ),
    })
    expect(lines).toEqual([
      expect.stringMatching(/^BehaviorUnavailable: 'cart' cannot be loaded .*cart\.js fails there: Error: down/),
      '1',
    ])
  })

  test('each behavior that imports an awaited system names that line', async () => {
    const importing = (name: string): string => `TROUPE\nimport './system.js'\n${defining(name, '1', meta)}`
    const lines = await linesOf({
      'system.js': 'TROUPE\nexport const system = await createSystem({ threads: 1 })',
      'cart.js': importing('cart'),
      'till.js': importing('till'),
      'main.js': `TROUPE\nimport { system } from './system.js'\nimport { cart } from './cart.js'\nimport { till } from './till.js'
        for (const one of [sharded(cart), till]) console.log(await system.spawn(one).catch(String))
        await system.close()`,
    })
    const naming = (name: string): unknown =>
      expect.stringMatching(`: '${name}' is not defined when ${name}.js .* imports system.js:2, .*sharedSystem`)
    expect(lines).toEqual([naming('cart'), naming('till')])
  })

  test('a behavior may import a shared system, which starts again after a failure or a close', async () => {
    const lines = await linesOf({
      'system.js': `TROUPE\nimport { cart } from './cart.js'
        let starts = 0
        export const actors = sharedSystem(${meta}, { threads: 1 }, async system => {
          if (++starts === 1) throw new Error('down')
          return { starts, ref: await system.spawn(cart) }
        })`,
      'cart.js': `TROUPE\nimport { actors } from './system.js'\n${defining('cart', 'actors().catch(String)', meta)}`,
      'main.js': `import { actors } from './system.js'
        console.log(await actors().catch(String))
        const [a, b] = await Promise.all([actors(), actors()])
        console.log(a === b, await a.ref.ask.get())
        void actors.close()
        console.log((await actors()).starts)
        await actors.close()`,
    })
    expect(lines).toEqual(['Error: down', expect.stringMatching(/^true InvalidCall: .* use ctx/), '3'])
  })
})

const COMMONJS = {
  'app/package.json': '{}',
  'app/price.ts': 'export enum Price { Tea = 3 }',
  'app/cart.ts': `TROUPE\nimport { pathToFileURL } from 'node:url'\nimport { Price } from './price'
    ${defining('cart', `Price === require('./price').Price`, '{ url: pathToFileURL(__filename) }')}`,
  // The main thread has what ts-jest would make of that file.
  'main.js': main(
    `${defining('cart', '0', `{ url: new URL('app/cart.ts', import.meta.url) }`)}\nconsole.log(await get(cart))`,
  ),
}

test('TypeScript that is written for CommonJS runs on a thread', async () => {
  expect(await linesOf(COMMONJS)).toEqual(['true'])
})

test.each(
  [
    { tool: 'Jest', mark: `process.env.JEST_WORKER_ID = '1'`, options: '', id: '1' },
    { tool: 'Jest', mark: `process.env.JEST_WORKER_ID = '1'`, options: '"target": "es2022"', id: 'undefined' },
    { tool: 'ts-node', mark: `process[Symbol.for('ts-node.register.instance')] = {}`, options: '', id: '1' },
    { tool: 'Jest', mark: `process.env.JEST_WORKER_ID = '1'`, options: '/* "target": "es2022" */', id: '1' },
    { tool: 'another tool', mark: '', options: '', id: 'undefined' },
  ].flatMap(row => ['tsconfig.json', 'base.json'].map(file => ({ ...row, file }))),
)('threads compile class fields as $tool does with { $options } in $file', async ({ mark, options, id, file }) => {
  const lines = await linesOf({
    'tsconfig.json': '\uFEFF{ "extends": "./base", /* for tests */ }',
    [file]: `{ "compilerOptions": { ${options} } }`,
    'row.ts': 'class Base { constructor() { this.id = 1 } }\nexport class Row extends Base { id!: number }',
    'table.js': `TROUPE\n${defining('table', `new (await import('./row.ts')).Row().id`, OF_TOOL)}`,
    'main.js': main('console.log(String(await get(table)))', `import { table } from './table.js'\n${mark}`),
  })
  expect(lines).toEqual([id])
})

test('without the binary, a file that needs the compiler says so', async () => {
  expect((await linesOf(COMMONJS, '--no-addons')).join()).toMatch(
    /app\/cart\.ts fails there.*@oxc-node\/core, which is missing/,
  )
})

test('a compiler that only the main thread has registered is replaced', async () => {
  const lines = await linesOf({
    'price.js': 'export default 3',
    'cart.js': `TROUPE\nimport price from './price'\n${defining('cart', 'price')}`,
    'main.js':
      main(`process.getBuiltinModule('node:module').registerHooks({ resolve: (name, _, next) => next(name.replace(/price$/, 'price.js')) })
      console.log(await get((await import('./cart.js')).cart))`),
  })
  expect(lines).toEqual(['3'])
})

test('a program that Node.js runs by itself loads no compiler, and may evaluate CommonJS again', async () => {
  const required = defining('c', '3', `{ url: require('node:url').pathToFileURL(__filename) }`)
  const lines = await linesOf({
    'ab.ts': `TROUPE\n${defining('a', '1', '{ url: import.meta.url }')}\n${defining('b', '2')}`,
    'c.cjs': `const { behavior } = require('@troupe/actors')\n${required.replace('export const ', 'exports.')}`,
    'main.js': main(
      `const require = createRequire(import.meta.url)
      const { c } = require('./c.cjs')
      delete require.cache[require.resolve('./c.cjs')]
      console.log(await get(a), await get(b), await get(require('./c.cjs').c), await get(c))
      console.log(process.report.getReport().sharedObjects.filter(file => file.includes('oxc')))`,
      `import { createRequire } from 'node:module'\nimport { a, b } from './ab.ts'`,
    ),
  })
  expect(lines).toEqual(['1 2 3 3', '[]'])
})

test('the copies of a class with a codec, or of a declared error, are one class, and a kind of field may be defined again', async () => {
  const lines = await linesOf({
    'money.js': `TROUPE
      import { codec, declareRefusals } from '@troupe/actors'
      import { joining } from '@troupe/ring/mergeable'
      export class Money {}
      codec(Money, { name: 'money', pack: () => 0, unpack: () => new Money() })
      export class Broke extends Error {}
      declareRefusals({ Broke })
      ${defining('till', '{ throw new Broke() }', OF_TOOL)}
      joining('highest', (a, b) => Math.max(a, b))
      export const echo = offload(${OF_TOOL}, 'echo', value => value)`,
    'main.js':
      main(`for (const { Money, Broke, echo, till } of [await import('./money.js?page'), await import('./money.js?route')])
      console.log(await system.run(echo, new Money()) instanceof Money, {} instanceof Money,
        await (await system.spawn(till)).ask.get().catch(error => error instanceof Broke))`),
  })
  expect(lines).toEqual(['true false true', 'true false true'])
})

test('a file that a new build has deleted is named as missing', async () => {
  const lines = await linesOf({
    'cart.js': `TROUPE\n${defining('cart', '1')}`,
    'main.js': main(
      `rmSync('cart.js')\nconsole.log(await get(cart))`,
      `import { rmSync } from 'node:fs'\nimport { cart } from './cart.js'`,
    ),
  })
  expect(lines.join()).toMatch(/cart\.js fails there.*keep the files of a build/)
})

test('a thread knows declared errors that a bundler has renamed, and warns where it cannot', async () => {
  const folder = project({
    'errors.js': `TROUPE
      const create = () => class Made extends Error {}
      export const classes = {
        Gone: class _Gone extends Error {}, Late: class Late$1 extends Error {}, Full: class e extends Error { full },
        Shut: create(), Other: class e extends Error { other },
      }
      export const fail = offload(import.meta, 'fail', name => { throw new classes[name]() })`,
    'main.js': main(
      `for (const name in classes) console.log(await system.run(fail, name).catch(error => Object.keys(classes).find(one => error instanceof classes[one])))`,
      `import { declareRefusals } from '@troupe/actors'\nimport { classes, fail } from './errors.js'
      const { Other, ...declared } = classes
      declareRefusals(declared)`,
    ),
  })
  const { stdout, stderr } = await runIn(folder, 'main.js')
  expect(stdout.split('\n')).toEqual(['Gone', 'Late', 'Full', 'undefined', 'undefined'])
  expect(stderr.match(/Warning.*/g)).toEqual([expect.stringMatching(/'Made' is the refusal 'Shut'. Import/)])
})

test.each(['works', 'fails'])(
  'a loader for hot reloading, which %s on threads, changes no identity',
  async onThreads => {
    const files = {
      'hot.js': `import { registerHooks } from 'node:module'
      globalThis.version = ${ON_THREAD} ? 0 : 1
      registerHooks({ resolve(name, context, next) {
        const { url } = next(name, context)
        if (!/(cart|till).js$/.test(url)) return { url }
        if (${ON_THREAD} && ${onThreads === 'fails'}) throw new Error('not in the tree')
        return { url: url + '?hot=' + version }
      } })`,
      'till.js': `TROUPE\nglobalThis.loads = (globalThis.loads ?? 0) + 1\n${defining('till', 'loads')}`,
      'cart.js': `TROUPE\nimport { till } from './till.js'
      export const hash = offload(import.meta, 'hash', () => 3)
      export const cart = behavior(import.meta, { name: 'cart', state: () => 0, handlers: {
        get: async ctx => (await ctx.spawn(till, undefined, { on: thread(0) })).ask.get(),
      } })`,
      'main.js': main(
        `console.log(await get(cart), await get(till), await system.run(hash))
      version++
      console.log(await get((await import('./till.js')).till))`,
        `import { cart, hash } from './cart.js'\nimport { till } from './till.js'`,
      ),
    }
    expect(await linesOf(files, '--import=./hot.js')).toEqual(['1 1 3', '1'])
  },
)

test('a module that throws on a thread runs once, also with a preloaded agent', async () => {
  const files = {
    'agent.js': '',
    'prices.js': `if (${ON_THREAD}) throw new Error('down ' + (globalThis.loads = (globalThis.loads ?? 0) + 1))`,
    'cart.js': `TROUPE\nimport './prices.js'\n${defining('cart', '1')}`,
    'main.js': main('console.log(await get(cart))', `import { cart } from './cart.js'`),
  }
  expect(await linesOf(files, '--import=./agent.js')).toEqual([expect.stringContaining('Error: down 1.')])
})
