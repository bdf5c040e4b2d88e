// AdonisJS, whose own loader compiles TypeScript in development, and whose server runs inside the build's folder.
import { fileOfGuide } from '../guide.ts'
import { BASICS, below, LODASH, type Project } from '../project.ts'
import { SEND_INVOICES, settingsOf, shop, withExtensions } from '../shop.ts'

const ignite = (start: string, hook = ''): string => `await import('reflect-metadata')
  const { Ignitor, prettyPrintError } = await import('@adonisjs/core')
  const APP_ROOT = new URL('../', import.meta.url)
  const importer = (path: string) => import(path.startsWith('.') ? new URL(path, APP_ROOT).href : path)
  new Ignitor(APP_ROOT, { importer })
    .tap(app => {
      app.booting(async () => void (await import('#start/env')))
      app.listen('SIGTERM', () => app.terminate())
      ${hook}
    })
    .${start}
    .catch(error => {
      process.exitCode = 1
      prettyPrintError(error)
    })`

export const adonis: Project = {
  name: 'adonis',
  files: {
    'package.json': {
      type: 'module',
      imports: Object.fromEntries(
        ['app/controllers', 'app/services', 'start'].map(path => [`#${path.split('/').at(-1)}/*`, `./${path}/*.js`]),
      ),
      dependencies: { ...BASICS, ...LODASH, '@adonisjs/core': '7.5.2', 'reflect-metadata': '0.2.2' },
      devDependencies: {
        '@adonisjs/assembler': '8.6.0',
        '@adonisjs/tsconfig': '2.0.0',
        '@poppinss/ts-exec': '1.5.2',
        'hot-hook': '1.0.0',
        youch: '4.1.1',
      },
      hotHook: { boundaries: ['./app/controllers/**/*.ts'] },
    },
    'tsconfig.json': {
      extends: '@adonisjs/tsconfig/tsconfig.app.json',
      compilerOptions: { rootDir: './', outDir: './build' },
    },
    '.env': 'GREETING=hello\nAPP_KEY=a-key-of-at-least-16-characters',
    'ace.js': `import '@poppinss/ts-exec'\nawait import('./bin/console.js')`,
    'adonisrc.ts': `import { defineConfig } from '@adonisjs/core/app'
      export default defineConfig({
        commands: [() => import('@adonisjs/core/commands')],
        providers: [() => import('@adonisjs/core/providers/app_provider')],
        preloads: [() => import('#start/routes')],
      })`,
    'bin/console.ts': ignite('ace().handle(process.argv.splice(2))'),
    'bin/server.ts': ignite('httpServer().start()', fileOfGuide('bin/server.ts')),
    'config/app.ts': `import { defineConfig } from '@adonisjs/core/http'\nexport const http = defineConfig({})`,
    'config/logger.ts': `import { defineConfig } from '@adonisjs/core/logger'
      export default defineConfig({ default: 'app', loggers: { app: { enabled: true } } })`,
    'config/encryption.ts': `import { defineConfig, drivers } from '@adonisjs/core/encryption'
      import env from '#start/env'
      export default defineConfig({ default: 'gcm', list: { gcm: drivers.aes256gcm({ id: 'gcm', keys: [env.get('APP_KEY')] }) } })`,
    'start/env.ts': `import { Env } from '@adonisjs/core/env'
      export default await Env.create(new URL('../', import.meta.url), { APP_KEY: Env.schema.string(), GREETING: Env.schema.string() })`,
    'start/routes.ts': `import router from '@adonisjs/core/services/router'
      const ShopController = () => import('#controllers/shop_controller')
      router.post('/carts/:id', [ShopController, 'add'])
      router.post('/shop/:action', [ShopController, 'act'])
      ${SEND_INVOICES}`,
    'app/controllers/shop_controller.ts': `import type { HttpContext } from '@adonisjs/core/http'
      import { act } from '#services/shop'
      import { actors } from '#services/system'
      export default class ShopController {
        async add({ params }: HttpContext) { return (await actors()).carts.at(params.id).ask.add('tea') }
        act({ params }: HttpContext) { return act(params.action, actors) }
      }`,
    ...below(
      'app/services',
      withExtensions({ ...shop('#services/'), ...settingsOf(`env.get('GREETING')`, `import env from '#start/env'`) }),
    ),
  },
  modes: [
    { name: 'development', develop: 'node ace serve --watch', watchesEnv: true },
    { name: 'hmr', develop: 'node ace serve --hmr', watchesEnv: true },
    {
      name: 'production',
      build: 'node ace build',
      from: 'build',
      serve: 'NODE_ENV=production node --env-file=../.env bin/server.js',
    },
  ],
}
