// A server that is built with the plugin for Vite, and bundled once more, as Nitro and some adapters do.
import { troupe } from '@troupe/actors/vite'
import { build } from 'rolldown'
import { expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const [LAZY, EAGER] = [`await import('./routes.js')`, `import './routes.js'`]
const ONCE = { stdout: 'invoices\n3', warnings: [] }
const WARNED = { stdout: 'invoices\ninvoices\ninvoices\n3', warnings: ['a second bundler has merged'] }

test.each([
  { server: LAZY, hasPlugin: false, codeSplitting: true, outcome: ONCE },
  { server: LAZY, hasPlugin: false, codeSplitting: false, outcome: WARNED },
  { server: EAGER, hasPlugin: false, codeSplitting: true, outcome: WARNED },
  { server: EAGER, hasPlugin: true, codeSplitting: true, outcome: ONCE },
])(
  'a side effect runs once after a second bundler, or Troupe warns (%#)',
  async ({ server, hasPlugin, codeSplitting, outcome }) => {
    const cwd = project({
      'cart.js': `TROUPE\n${defining('cart', '3')}`,
      'invoices.js': `process.getBuiltinModule('node:fs').writeSync(1, 'invoices\\n')`,
      'routes.js': `TROUPE
      import './invoices.js'
      import { cart } from './cart.js'
      void createSystem({ threads: 2 }).then(async system => {
        await system.spawn(cart, undefined, { on: thread(2) })
        console.log(await system.spawn(cart, undefined, { on: thread(1) }).then(ref => ref.ask.get(), String))
        await system.close()
      })`,
      'server.js': server,
    })
    const common = { cwd, platform: 'node', external: /^@troupe\//, logLevel: 'silent' } as const
    await build({ ...common, input: 'server.js', plugins: [troupe()], output: { dir: 'node_modules/.first' } })
    const plugins = hasPlugin ? [troupe()] : []
    await build({ ...common, input: 'node_modules/.first/server.js', plugins, output: { codeSplitting, minify: true } })
    const { stdout, stderr } = await runIn(cwd, 'dist/server.js')
    expect({ stdout, warnings: stderr.match(/a second bundler has merged/g) ?? [] }).toEqual(outcome)
  },
)

test('a CommonJS chunk stays in strict mode', async () => {
  const cwd = project({
    'cart.js': `TROUPE\n${defining('cart', '3', '{ url: import.meta.url }')}`,
    'server.js': `import './cart.js'\nconsole.log((function () { return this })())`,
  })
  const output = { format: 'cjs', strict: true, entryFileNames: '[name].cjs', chunkFileNames: '[name].cjs' } as const
  await build({ cwd, input: 'server.js', platform: 'node', external: /^@troupe\//, plugins: [troupe()], output })
  expect((await runIn(cwd, 'dist/server.cjs')).stdout).toBe('undefined')
})

test('a build with Nitro 3.0.0 fails, and names a version that works', async () => {
  const root = project({
    'node_modules/nitro/package.json': '{ "version": "3.0.0" }',
    'main.js': `import { troupe } from '@troupe/actors/vite'
      import { build } from 'vite'
      await build({ plugins: [{ name: 'nitro:main' }, troupe()] }).catch(error => console.log(error.message))`,
  })
  expect((await runIn(root, 'main.js')).stdout).toContain('Install nitro@3.0.261103-rc')
})
