// Next.js, by itself and in a pnpm workspace whose behavior is in another package.
import { edited, fileOfGuide, fromGuide } from '../guide.ts'
import {
  ALIAS,
  BASICS,
  below,
  BUNDLER_OPTIONS,
  type Files,
  LODASH,
  type Project,
  REACT,
  VITEST,
  VITEST_CONFIG,
} from '../project.ts'
import { PEERS, prices, SEND_INVOICES, settingsOf, ORDERS, shop, SYSTEM, USE_PEERS } from '../shop.ts'

const PACKAGES = { ...BASICS, ...REACT, next: '16.5.3' }
const VARIABLES = 'process.env.GREETING, process.env.NEXT_PUBLIC_RELEASE, process.env.REGION'
const SITE: Files = {
  'tsconfig.json': {
    compilerOptions: { ...BUNDLER_OPTIONS, ...ALIAS, lib: ['dom', 'esnext'], jsx: 'react-jsx' },
    include: ['*.ts', 'src'],
  },
  '.env': 'GREETING=hello\nNEXT_PUBLIC_RELEASE=unreleased',
  'next.config.ts': edited(fileOfGuide('next.config.ts'), 'withTroupe({', `$& env: { REGION: 'north' },`),
  ...fromGuide('src/app/carts/[id]/route.ts'),
  ...below('src', {
    ...settingsOf(VARIABLES),
    'instrumentation.ts': edited(
      fileOfGuide('src/instrumentation.ts'),
      /register\(\).*\{/,
      `$&\n  if (process.env.NEXT_RUNTIME === 'nodejs') ${SEND_INVOICES}`,
    ),
    'app/shop/[action]/route.ts': `import { act } from '@/shop'
      import { actors } from '@/system'
      export const POST = async (_: Request, { params }: { params: Promise<{ action: string }> }) =>
        Response.json(await act((await params).action, actors))`,
    'app/layout.tsx':
      'export default ({ children }: { children: React.ReactNode }) => <html><body>{children}</body></html>',
    'app/page.tsx': `import { connection } from 'next/server'
      import { actors } from '@/system'
      export default async function Page() {
        await connection()
        return <output>{await (await actors()).carts.at('ann').ask.add('tea')}</output>
      }`,
  }),
}
const build = 'NEXT_PUBLIC_RELEASE=r42 next build'

export const next: Project = {
  name: 'next',
  hasPage: true,
  files: {
    'package.json': {
      dependencies: { ...PACKAGES, ...LODASH, '@prisma/client': '7.10.1', 'next-auth': '5.0.0-beta.32' },
      devDependencies: { prisma: '7.10.1' },
    },
    ...SITE,
    ...below('src', {
      ...shop(),
      ...prices(`import 'server-only'\nimport { sum } from 'lodash'`),
      // A file with a computed name, a package that only bundlers can load, and one with hundreds of megabytes of peers.
      ...settingsOf(
        `${VARIABLES}, await greet('de'), typeof NextAuth, new Decimal(3).toFixed(2)`,
        `import { Decimal } from '@prisma/client/runtime/client'
        import NextAuth from 'next-auth'
        const greet = async (language: string) => (await import(\`../locales/\${language}.json\`)).default.hello`,
      ),
      'locales/de.json': { hello: 'Hallo' },
      // Next.js ships the whole folder that this reads, in which the store lies too.
      'app/seeds/[name]/route.ts': `import { readFileSync } from 'node:fs'
        import { join } from 'node:path'
        export const GET = async (_: Request, { params }: { params: Promise<{ name: string }> }) =>
          new Response(readFileSync(join(process.cwd(), 'data', (await params).name), 'utf8'))`,
    }),
  },
  modes: [
    { name: 'development', develop: 'next dev', watchesEnv: true },
    { name: 'webpack', develop: 'next dev --webpack', watchesEnv: true },
    { name: 'production', build, serve: 'next start' },
    { name: 'standalone', build, serve: 'node .next/standalone/server.js' },
    { name: 'moved', build, output: '.next/standalone', maxMegabytes: 70, serve: 'node server.js' },
  ],
}

export const workspace: Project = {
  name: 'workspace',
  usesPnpm: true,
  folder: 'apps/web',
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
      ...below('src', { ...prices(), 'cart.ts': edited(fileOfGuide('src/actors/cart.ts'), '@/', './') }),
    }),
    ...below('apps/web', {
      'package.json': { name: 'web', dependencies: { ...PACKAGES, ...PEERS, ...VITEST, '@shop/carts': 'workspace:*' } },
      ...SITE,
      ...VITEST_CONFIG,
      ...fromGuide('src/cart.test.ts'),
      ...below('src', {
        ...ORDERS,
        ...settingsOf(`${VARIABLES}, usePeers()`, USE_PEERS),
        'system.ts': SYSTEM,
        'actors/cart.ts': `export { cart } from '@shop/carts'`,
      }),
    }),
  },
  modes: [
    { name: 'development', develop: 'next dev', watchesEnv: true },
    { name: 'test', test: 'vitest run' },
    { name: 'standalone', build, serve: 'node .next/standalone/apps/web/server.js' },
    {
      name: 'moved',
      build,
      output: '.next/standalone',
      maxMegabytes: 70,
      serve: 'node apps/web/server.js',
    },
  ],
}
