// The applications that main.ts sets up. Each has the configuration of its framework's starter, some existing code that
// Node.js alone cannot load, and the files of the guide as they stand there.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../harness/run.ts'

type Files = Readonly<Record<string, string | object>>

export interface Mode {
  readonly name: string
  /** A shell command that must succeed: a build, or tests. */
  readonly run?: string
  /** A shell command that serves on `$PORT`. `$ELSEWHERE` is an empty folder, out of reach of the project. */
  readonly serve?: string
  /** The file with the price, which is edited while the server runs. */
  readonly edits?: string
  /** What the server prints after SIGTERM. */
  readonly closes?: string
  /** Troupe's warning. Without this there must be none. */
  readonly warns?: RegExp
}
export interface Project {
  readonly name: string
  /** `$TROUPE` in a file stands for the start of a tarball's address. */
  readonly files: Files
  readonly usesPnpm?: true
  /** Whether `/` is a page that adds to the same cart. */
  readonly hasPage?: true
  /** Whether a handler refuses `/carts/ID/gold` with an exception of the framework. */
  readonly refuses?: true
  readonly modes: readonly Mode[]
}

const GUIDE: string = readFileSync(join(root, 'docs/start/existing-application.md'), 'utf8')
const blockWith = (start: string): string =>
  GUIDE.split(/^```\w*\n/m)
    .find(block => block.startsWith(start))!
    .trim()
const fileOfGuide = (path: string): string => blockWith(`// ${path}\n`)
const fromGuide = (...paths: string[]): Record<string, string> =>
  Object.fromEntries(paths.map(path => [path, fileOfGuide(path)]))
const below = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]))

const TROUPE = { '@troupe/actors': '$TROUPE/actors.tgz', '@troupe/ring': '$TROUPE/ring.tgz' }
const LODASH = { lodash: '4.18.1', '@types/lodash': '4.17.28' }
const BASICS = { ...TROUPE, '@types/node': '26.6.6', typescript: '5.9.3' }
const VITEST = { vitest: '5.1.1' }
const VITEST_CONFIG = {
  'vitest.config.ts':
    'export default { resolve: { tsconfigPaths: true }, test: { globals: true, testTimeout: 60_000 } }',
}
const BUNDLER_OPTIONS = {
  target: 'es2022',
  module: 'esnext',
  moduleResolution: 'bundler',
  strict: true,
  skipLibCheck: true,
}
const ALIAS = { paths: { '@/*': ['./src/*'] } }

/** Appends a line to the journal that main.ts reads. */
const record = (line: string): string =>
  `process.getBuiltinModule('node:fs').appendFileSync(process.env.JOURNAL!, ${line} + '\\n')`
const RECORD_THREAD = record(
  `(process.getBuiltinModule('node:worker_threads').workerData ? 'other thread' : 'main thread')`,
)
const SEND_INVOICES = `if (process.env.PORT) ${record(`'invoices'`)}`
const PRICE = 'export enum Price { Tea = 3 }\nexport type Item = string'

/** `imports` must declare `sum`. Only tools that compile to CommonJS, or bundle lodash, can import it by name. */
const prices = (imports = `import lodash from 'lodash'\nconst { sum } = lodash`): Files => ({
  'src/lib/price.ts': PRICE,
  'src/lib/prices.ts': `import { type Item, Price } from './price'
    ${imports}
    export function priceOf(_: Item): number {
      ${RECORD_THREAD}
      return sum([Price.Tea])
    }`,
})

const express: Project = {
  name: 'express',
  files: {
    'package.json': {
      type: 'module',
      dependencies: { ...BASICS, ...LODASH, ...VITEST, express: '5.3.0', tsx: '4.23.16', tsup: '9.0.0' },
    },
    'tsconfig.json': { compilerOptions: { ...BUNDLER_OPTIONS, ...ALIAS } },
    ...VITEST_CONFIG,
    ...prices(),
    ...fromGuide('src/actors/cart.ts', 'src/system.ts', 'src/cart.test.ts'),
    'src/invoices.ts': SEND_INVOICES,
    'src/index.ts': `import './invoices'\n${fileOfGuide('src/index.ts')}`,
  },
  modes: [
    { name: 'development', serve: 'tsx watch src/index.ts', edits: 'src/lib/price.ts' },
    { name: 'test', run: 'vitest run' },
    { name: 'production', run: blockWith('tsup '), serve: 'node dist/index.js' },
  ],
}

const NEST_SOURCES: Record<string, string> = {
  ...fromGuide('src/actors.service.ts', 'src/cart.actor.ts', 'src/refusals.ts'),
  'src/price.ts': PRICE,
  'src/taxes.service.ts': `import { Injectable } from '@nestjs/common'
    @Injectable()
    export class TaxesService { readonly tax = 0 }`,
  'src/prices.service.ts': `import { Injectable, NotFoundException, OnModuleDestroy } from '@nestjs/common'
    import { Item, Price } from './price.js'
    import { TaxesService } from './taxes.service.js'
    @Injectable()
    export class PricesService implements OnModuleDestroy {
      constructor(private readonly taxes: TaxesService) {}
      of(item: Item): number {
        if (item !== 'tea') throw new NotFoundException()
        ${RECORD_THREAD}
        return Price.Tea + this.taxes.tax
      }
      onModuleDestroy() { process.getBuiltinModule('node:fs').writeSync(1, 'services closed') }
    }`,
  'src/prices.module.ts': `import { Module } from '@nestjs/common'
    import { PricesService } from './prices.service.js'
    import { TaxesService } from './taxes.service.js'
    @Module({ providers: [PricesService, TaxesService] })
    export class PricesModule {}`,
  'src/app.module.ts': `import { Controller, Module, Param, Post } from '@nestjs/common'
    import { ActorsService } from './actors.service.js'
    ${SEND_INVOICES}
    @Controller('carts')
    export class CartsController {
      constructor(private readonly actors: ActorsService) {}
      @Post(':id')
      add(@Param('id') id: string) { return this.actors.carts.at(id).ask.add('tea') }
      @Post(':id/gold')
      addGold(@Param('id') id: string) { return this.actors.carts.at(id).ask.add('gold') }
    }
    @Module({ controllers: [CartsController], providers: [ActorsService] })
    export class AppModule {}`,
  'src/main.ts': `import { NestFactory } from '@nestjs/core'
    import { AppModule } from './app.module.js'
    void NestFactory.create(AppModule).then(app => app.enableShutdownHooks().listen(process.env.PORT!, '127.0.0.1'))`,
  'src/app.spec.ts': `import { Test } from '@nestjs/testing'
    import { AppModule, CartsController } from './app.module.js'
    it('adds', async () => {
      const app = await (await Test.createTestingModule({ imports: [AppModule] }).compile()).init()
      expect(await app.get(CartsController).add('ann').finally(() => app.close())).toBe(3)
    }, 60_000)`,
}
const NEST_CONFIG: Files = {
  'nest-cli.json': { sourceRoot: 'src', compilerOptions: { deleteOutDir: true } },
  'tsconfig.build.json': {
    extends: './tsconfig.json',
    compilerOptions: { rootDir: 'src' },
    include: ['src'],
    exclude: ['**/*spec.ts'],
  },
  'tsconfig.json': {
    compilerOptions: {
      module: 'nodenext',
      target: 'es2023',
      isolatedModules: true,
      declaration: true,
      emitDecoratorMetadata: true,
      experimentalDecorators: true,
      sourceMap: true,
      outDir: 'dist',
      skipLibCheck: true,
      strict: true,
      types: ['node'],
    },
  },
}
const NEST_MODES: readonly Mode[] = [
  { name: 'development', serve: 'nest start --watch', edits: 'src/price.ts' },
  { name: 'production', run: 'nest build', serve: 'node dist/main', closes: 'services closed' },
]
const nestPackages = (version: string, cli: string): object => ({
  ...BASICS,
  ...Object.fromEntries(['core', 'common', 'platform-express', 'testing'].map(name => [`@nestjs/${name}`, version])),
  '@nestjs/cli': cli,
  'reflect-metadata': '0.2.2',
  rxjs: '7.8.2',
})
const asCommonJs = (source: string): string =>
  `import { pathToFileURL } from 'node:url'\n${source}`
    .replace('import.meta', '{ url: pathToFileURL(__filename) }')
    .replaceAll(`.js'`, `'`)

const nest11: Project = {
  name: 'nest-11',
  refuses: true,
  files: {
    'package.json': {
      dependencies: { ...nestPackages('11.2.14', '11.0.13'), jest: '30.5.2', 'ts-jest': '29.4.15' },
      jest: { rootDir: 'src', transform: { '^.+\\.(t|j)s$': 'ts-jest' }, coverageDirectory: '../coverage' },
    },
    ...NEST_CONFIG,
    ...Object.fromEntries(Object.entries(NEST_SOURCES).map(([path, source]) => [path, asCommonJs(source)])),
    'src/mocked.spec.ts': `${asCommonJs(NEST_SOURCES['src/app.spec.ts']!)}\njest.mock('./taxes.service')`,
  },
  modes: [
    ...NEST_MODES,
    { name: 'test', run: `${blockWith('NODE_OPTIONS=')} app.spec` },
    {
      name: 'mocks',
      run: `${blockWith('NODE_OPTIONS=')} mocked.spec --coverage`,
      warns: /uses the real \S+taxes\.service\.ts[^]*coverage leaves out/,
    },
  ],
}

const nest12: Project = {
  name: 'nest-12',
  refuses: true,
  files: {
    'package.json': {
      type: 'module',
      dependencies: { ...nestPackages('12.6.3', '12.0.15'), ...VITEST, typescript: '6.0.3' },
    },
    ...NEST_CONFIG,
    ...VITEST_CONFIG,
    ...NEST_SOURCES,
  },
  modes: [...NEST_MODES, { name: 'test', run: 'vitest run' }],
}

const NEXT_PACKAGES = { ...BASICS, next: '16.5.3', react: '19.3.1', 'react-dom': '19.3.1', '@types/react': '19.3.4' }
const NEXT_SITE: Files = {
  'tsconfig.json': {
    compilerOptions: { ...BUNDLER_OPTIONS, ...ALIAS, lib: ['dom', 'esnext'], jsx: 'react-jsx' },
    include: ['*.ts', 'src'],
  },
  ...fromGuide('next.config.ts', 'src/system.ts', 'src/app/carts/[id]/route.ts'),
  'src/instrumentation.ts': `export function register() { if (process.env.NEXT_RUNTIME === 'nodejs') ${SEND_INVOICES} }`,
  'src/app/layout.tsx':
    'export default ({ children }: { children: React.ReactNode }) => <html><body>{children}</body></html>',
  'src/app/page.tsx': `import { connection } from 'next/server'
    import { actors } from '@/system'
    export default async function Page() {
      await connection()
      return <output>{await (await actors()).carts.at('ann').ask.add('tea')}</output>
    }`,
}
const standalone = (site: string): string =>
  `mv ${site}/.next/standalone $ELSEWHERE && node $ELSEWHERE/standalone/${site}/server.js`

const next: Project = {
  name: 'next',
  hasPage: true,
  files: {
    'package.json': { dependencies: { ...NEXT_PACKAGES, ...LODASH } },
    ...NEXT_SITE,
    ...fromGuide('src/actors/cart.ts'),
    ...prices(`import 'server-only'\nimport { sum } from 'lodash'`),
  },
  modes: [
    { name: 'development', serve: 'next dev', edits: 'src/lib/price.ts' },
    { name: 'webpack', serve: 'next dev --webpack', edits: 'src/lib/price.ts' },
    { name: 'production', run: 'next build', serve: 'next start' },
    { name: 'standalone', run: 'test -d .next/standalone || next build', serve: standalone('.') },
  ],
}

const workspace: Project = {
  name: 'workspace',
  usesPnpm: true,
  hasPage: true,
  files: {
    'package.json': { private: true },
    'pnpm-workspace.yaml': { packages: ['apps/*', 'packages/*'], strictDepBuilds: false },
    'packages/config/package.json': { name: '@shop/config' },
    'packages/config/base.json': { compilerOptions: BUNDLER_OPTIONS },
    ...below('packages/carts', {
      'package.json': {
        name: '@shop/carts',
        type: 'module',
        exports: './src/cart.ts',
        dependencies: { ...BASICS, ...LODASH },
        devDependencies: { '@shop/config': 'workspace:*' },
      },
      'tsconfig.json': { extends: '@shop/config/base.json' },
      'src/cart.ts': fileOfGuide('src/actors/cart.ts').replace('@/', './'),
      ...prices(),
    }),
    ...below('apps/web', {
      'package.json': { name: 'web', dependencies: { ...NEXT_PACKAGES, ...VITEST, '@shop/carts': 'workspace:*' } },
      ...NEXT_SITE,
      ...VITEST_CONFIG,
      ...fromGuide('src/cart.test.ts'),
      'src/actors/cart.ts': `export { cart } from '@shop/carts'`,
    }),
  },
  modes: [
    { name: 'development', serve: 'cd apps/web && next dev', edits: 'packages/carts/src/lib/price.ts' },
    { name: 'test', run: 'cd apps/web && vitest run' },
    { name: 'standalone', run: 'cd apps/web && next build', serve: standalone('apps/web') },
  ],
}

const sveltekit: Project = {
  name: 'sveltekit',
  files: {
    'package.json': {
      type: 'module',
      imports: { '#lib/*': './src/lib/*' },
      dependencies: { ...BASICS, ...LODASH, typescript: '6.0.3' },
      devDependencies: {
        '@sveltejs/kit': '3.7.0',
        '@sveltejs/adapter-node': '6.0.6',
        '@sveltejs/vite-plugin-svelte': '7.4.0',
        svelte: '5.63.0',
        vite: '8.4.5',
      },
    },
    'tsconfig.json': { extends: '$app/tsconfig', include: ['src'] },
    ...fromGuide('vite.config.ts', 'src/system.ts'),
    ...prices(),
    'src/actors/cart.ts': fileOfGuide('src/actors/cart.ts').replace('@/lib/prices', '#lib/prices.ts'),
    'src/app.html': '<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>',
    'src/routes/carts/[id]/+server.ts': `import { actors } from '../../../system'
      ${SEND_INVOICES}
      export const POST = async ({ params }) => Response.json(await (await actors()).carts.at(params.id).ask.add('tea'))`,
  },
  modes: [
    { name: 'development', serve: 'vite dev --host 127.0.0.1 --port $PORT', edits: 'src/lib/price.ts' },
    { name: 'production', run: 'vite build', serve: 'node build' },
  ],
}

const nuxt: Project = {
  name: 'nuxt',
  files: {
    'package.json': { type: 'module', dependencies: { ...BASICS, ...LODASH, nuxt: '4.7.1' } },
    'tsconfig.json': { files: [], references: [{ path: './.nuxt/tsconfig.server.json' }] },
    ...fromGuide('nuxt.config.ts'),
    ...below('server', {
      ...fromGuide('src/system.ts'),
      ...prices(),
      'src/actors/cart.ts': fileOfGuide('src/actors/cart.ts').replace('@/', '~~/server/src/'),
      'plugins/invoices.ts': `export default defineNitroPlugin(() => { ${SEND_INVOICES} })`,
      'routes/carts/[id].ts': `import { actors } from '../../src/system'
        export default defineEventHandler(async event => (await actors()).carts.at(event.context.params.id).ask.add('tea'))`,
    }),
  },
  modes: [
    { name: 'development', serve: 'nuxt dev', edits: 'server/src/lib/price.ts' },
    {
      name: 'production',
      run: 'nuxt build',
      serve: 'mv .output $ELSEWHERE && node $ELSEWHERE/.output/server/index.mjs',
    },
  ],
}

export const projects: readonly Project[] = [express, nest11, nest12, next, workspace, sveltekit, nuxt]
