// Nest 11, which is CommonJS and tests with Jest, and Nest 12, which is an ES module and tests with Vitest.
import { blockWith, edited, fileOfGuide, fromGuide } from '../guide.ts'
import { BASICS, below, type Files, type Mode, type Project, VITEST, VITEST_CONFIG } from '../project.ts'
import { ORDERS, PRICE, RECORD_THREAD, SEND_INVOICES, withExtensions } from '../shop.ts'

const SERVICE = edited(
  edited(fileOfGuide('src/actors.service.ts'), /^ +carts!: .*/m, '$&\n  shop!: Shop'),
  /^ +this\.carts = .*/m,
  '$&\n    this.shop = await openShop(this.system)',
)
const SOURCES: Record<string, string> = {
  ...fromGuide('src/cart.actor.ts', 'src/refusals.ts'),
  ...withExtensions(below('src', ORDERS)),
  'src/actors.service.ts': `import { openShop, type Shop } from './shop.js'\n${SERVICE}`,
  'src/lib/settings.ts': `import { Module } from '@nestjs/common'
    import { ConfigModule, ConfigService } from '@nestjs/config'
    import { NestFactory } from '@nestjs/core'
    @Module({ imports: [ConfigModule.forRoot()] })
    class SettingsModule {}
    export async function settings(): Promise<unknown[]> {
      const container = await NestFactory.createApplicationContext(SettingsModule, { logger: false })
      return [container.get(ConfigService).get('GREETING')]
    }`,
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
    import { act } from './shop.js'
    ${SEND_INVOICES}
    @Controller()
    export class CartsController {
      constructor(private readonly actors: ActorsService) {}
      @Post('carts/:id')
      add(@Param('id') id: string) { return this.actors.carts.at(id).ask.add('tea') }
      @Post('carts/:id/gold')
      addGold(@Param('id') id: string) { return this.actors.carts.at(id).ask.add('gold') }
      @Post('shop/:action')
      act(@Param('action') action: string) { return act(action, async () => this.actors) }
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
const CONFIG: Files = {
  '.env': 'GREETING=hello',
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
const MODES: readonly Mode[] = [
  { name: 'development', develop: 'nest start --watch' },
  { name: 'production', build: 'nest build', serve: 'node dist/main', closes: 'services closed' },
]
const packages = (version: string, cli: string, config: string): object => ({
  ...BASICS,
  ...Object.fromEntries(['core', 'common', 'platform-express', 'testing'].map(name => [`@nestjs/${name}`, version])),
  '@nestjs/cli': cli,
  '@nestjs/config': config,
  'reflect-metadata': '0.2.2',
  rxjs: '7.8.2',
})
const asCommonJs = (source: string): string =>
  `import { pathToFileURL } from 'node:url'\n${source}`
    .replace('import.meta', '{ url: pathToFileURL(__filename) }')
    .replaceAll(`.js'`, `'`)

export const nest11: Project = {
  name: 'nest-11',
  refuses: true,
  files: {
    'package.json': {
      dependencies: { ...packages('11.2.14', '11.0.13', '4.0.4'), jest: '30.5.2', 'ts-jest': '29.4.15' },
      jest: { rootDir: 'src', transform: { '^.+\\.(t|j)s$': 'ts-jest' }, coverageDirectory: '../coverage' },
    },
    ...CONFIG,
    ...Object.fromEntries(Object.entries(SOURCES).map(([path, source]) => [path, asCommonJs(source)])),
    'src/mocked.spec.ts': `${asCommonJs(SOURCES['src/app.spec.ts']!)}\njest.mock('./taxes.service')`,
    'src/row.ts': asCommonJs(`import { behavior } from '@troupe/actors'
      export class Row { id?: number }
      export const table = behavior(import.meta, { name: 'table', state: () => 0, handlers: { keys: () => Object.keys(new Row()) } })`),
    'src/fields.spec.ts': `import { createSystem, thread } from '@troupe/actors'
      import { expect, test } from '@jest/globals'
      import { Row, table } from './row'
      test('a thread has the same fields', async () => {
        const system = await createSystem({ threads: 1 })
        const keys = await (await system.spawn(table, undefined, { on: thread(1) })).ask.keys()
        await system.close()
        expect([[...keys], Object.keys(new Row())]).toEqual([[], []])
      }, 60_000)`,
  },
  modes: [
    ...MODES,
    { name: 'test', test: `${blockWith('NODE_OPTIONS=')} app.spec` },
    {
      name: 'mocks',
      test: `${blockWith('NODE_OPTIONS=')} mocked.spec --coverage`,
      warns: /uses the real \S+taxes\.service\.ts[^]*coverage leaves out/,
    },
    // The last mode, as it changes the project.
    {
      name: 'no-target',
      test: `sed -i /target/d tsconfig.json && ${blockWith('NODE_OPTIONS=')} app.spec fields.spec`,
    },
  ],
}

export const nest12: Project = {
  name: 'nest-12',
  refuses: true,
  files: {
    'package.json': {
      type: 'module',
      dependencies: { ...packages('12.6.3', '12.0.15', '12.1.1'), ...VITEST, typescript: '6.0.3' },
    },
    ...CONFIG,
    ...VITEST_CONFIG,
    ...SOURCES,
  },
  modes: [...MODES, { name: 'test', test: 'vitest run' }],
}
