// A server that is built with the plugin for Vite, and bundled once more, as Nitro and some adapters do.
import { troupe } from '@troupe/actors/vite'
import { build } from 'rolldown'
import { expect, test } from 'vitest'
import { defining, project, runIn } from './project.ts'

const [LAZY, EAGER] = [`await import('./routes.js')`, `import './routes.js'`]
const ONCE = /^invoices\n3$/
const REFUSED = /^invoices\n.*a second bundler has merged the behavior .* Give that bundler the plugin/

test.each([
  { server: LAZY, hasPlugin: false, codeSplitting: true, outcome: ONCE },
  { server: LAZY, hasPlugin: false, codeSplitting: false, outcome: REFUSED },
  { server: EAGER, hasPlugin: false, codeSplitting: true, outcome: REFUSED },
  { server: EAGER, hasPlugin: true, codeSplitting: true, outcome: ONCE },
])('a side effect runs once after a second bundler (%#)', async ({ server, hasPlugin, codeSplitting, outcome }) => {
  const cwd = project({
    'cart.js': `TROUPE\n${defining('cart', '3')}`,
    'invoices.js': `process.getBuiltinModule('node:fs').writeSync(1, 'invoices\\n')`,
    'routes.js': `TROUPE
      import './invoices.js'
      import { cart } from './cart.js'
      void createSystem({ threads: 1 }).then(async system => {
        console.log(await system.spawn(cart, undefined, { on: thread(1) }).then(ref => ref.ask.get(), String))
        await system.close()
      })`,
    'server.js': server,
  })
  const common = { cwd, platform: 'node', external: /^@troupe\//, logLevel: 'silent' } as const
  await build({ ...common, input: 'server.js', plugins: [troupe()], output: { dir: 'node_modules/.first' } })
  const plugins = hasPlugin ? [troupe()] : []
  await build({ ...common, input: 'node_modules/.first/server.js', plugins, output: { codeSplitting, minify: true } })
  expect((await runIn(cwd, 'dist/server.js')).stdout).toMatch(outcome)
})
