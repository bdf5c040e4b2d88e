// The frameworks on Vite: SvelteKit 2 and 3 with the database module of `sv add drizzle`, and React Router.
import { edited, fileOfGuide, fromGuide } from '../guide.ts'
import { BASICS, below, BUNDLER_OPTIONS, type Files, LODASH, type Mode, type Project, REACT, VITE } from '../project.ts'
import { SEND_INVOICES, settingsOf, shop } from '../shop.ts'

/** The adapter bundles devDependencies, where `sv` puts the driver, and a bundle cannot load the driver's native addon. */
const SVELTE_DEPENDENCIES = { ...BASICS, ...LODASH, '@libsql/client': '0.17.4' }
const sveltePackages = (kit: string, adapter: string): object => ({
  type: 'module',
  dependencies: SVELTE_DEPENDENCIES,
  devDependencies: {
    ...VITE,
    '@sveltejs/adapter-node': adapter,
    '@sveltejs/kit': kit,
    '@sveltejs/vite-plugin-svelte': '7.4.0',
    'drizzle-orm': '0.45.4',
    svelte: '5.63.0',
  },
})
const database = (imports: string, url: string): Files => ({
  'lib/server/db/schema.ts': `import { sqliteTable, text } from 'drizzle-orm/sqlite-core'
    export const task = sqliteTable('task', { id: text('id').primaryKey(), title: text('title').notNull() })`,
  'lib/server/db/index.ts': `import { drizzle } from 'drizzle-orm/libsql'
    import { createClient } from '@libsql/client'
    import * as schema from './schema'
    ${imports}
    if (!${url}) throw new Error('DATABASE_URL is not set')
    const client = createClient({ url: ${url} })
    export const db = drizzle(client, { schema })`,
})
const DATABASE_FILE = `(await db.get<{ file: string }>('pragma database_list')).file`
const SVELTE_SITE: Files = {
  '.env': 'GREETING=hello\nPUBLIC_RELEASE=unreleased\nDATABASE_URL=file:local.db',
  ...fromGuide('vite.config.ts'),
  ...below('src', {
    'hooks.server.ts': `${fileOfGuide('src/hooks.server.ts')}\n${SEND_INVOICES}`,
    'app.html': '<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>',
    'routes/carts/[id]/+server.ts': `import { actors } from '../../../system'
      export const POST = async ({ params }) => Response.json(await (await actors()).carts.at(params.id).ask.add('tea'))`,
    'routes/shop/[action]/+server.ts': `import { act } from '../../../shop'
      import { actors } from '../../../system'
      export const POST = async ({ params }) => Response.json(await act(params.action, actors))`,
  }),
}
const SVELTE_MODES: readonly Mode[] = [
  { name: 'development', develop: 'vite dev --host 127.0.0.1 --port $PORT', watchesEnv: true },
  { name: 'production', build: 'PUBLIC_RELEASE=r42 vite build', serve: 'node --env-file=.env build' },
]

export const sveltekit2: Project = {
  name: 'sveltekit-2',
  files: {
    'package.json': sveltePackages('2.70.4', '5.5.8'),
    'tsconfig.json': { extends: './.svelte-kit/tsconfig.json', compilerOptions: { strict: true } },
    ...SVELTE_SITE,
    ...below('src', {
      ...shop('$'),
      ...database(`import { env } from '$env/dynamic/private'`, 'env.DATABASE_URL'),
      ...settingsOf(
        `env.GREETING, PUBLIC_RELEASE, ${DATABASE_FILE}`,
        `import { env } from '$env/dynamic/private'
        import { PUBLIC_RELEASE } from '$env/static/public'
        import { db } from '$lib/server/db'`,
      ),
    }),
  },
  modes: SVELTE_MODES,
}

export const sveltekit: Project = {
  name: 'sveltekit',
  files: {
    'package.json': {
      ...sveltePackages('3.7.0', '6.0.6'),
      imports: { '#lib/*': './src/lib/*' },
      dependencies: { ...SVELTE_DEPENDENCIES, typescript: '6.0.3' },
    },
    'tsconfig.json': { extends: '$app/tsconfig', include: ['src'] },
    ...SVELTE_SITE,
    ...below('src', {
      ...shop(),
      'actors/cart.ts': edited(fileOfGuide('src/actors/cart.ts'), '@/lib/prices', '#lib/prices.ts'),
      'env.ts': `import { defineEnvVars } from '@sveltejs/kit/env'
        export const variables = defineEnvVars({ DATABASE_URL: {}, GREETING: {}, PUBLIC_RELEASE: { public: true, static: true } })`,
      ...database(`import { DATABASE_URL } from '$app/env/private'`, 'DATABASE_URL'),
      ...settingsOf(
        `GREETING, PUBLIC_RELEASE, ${DATABASE_FILE}`,
        `import { GREETING } from '$app/env/private'
        import { PUBLIC_RELEASE } from '$app/env/public'
        import { db } from '#lib/server/db/index.ts'`,
      ),
    }),
  },
  modes: SVELTE_MODES,
}

export const reactRouter: Project = {
  name: 'react-router',
  hasPage: true,
  files: {
    'package.json': {
      type: 'module',
      dependencies: {
        ...BASICS,
        ...LODASH,
        ...REACT,
        '@react-router/node': '8.5.5',
        '@react-router/serve': '8.5.5',
        isbot: '5.2.5',
        'react-router': '8.5.5',
      },
      devDependencies: { ...VITE, '@react-router/dev': '8.5.5' },
    },
    'tsconfig.json': {
      compilerOptions: {
        ...BUNDLER_OPTIONS,
        jsx: 'react-jsx',
        verbatimModuleSyntax: true,
        paths: { '~/*': ['./app/*'] },
      },
    },
    '.env': 'VITE_GREETING=hello\nVITE_RELEASE=unreleased',
    'react-router.config.ts': 'export default { ssr: true }',
    'vite.config.ts': `import { reactRouter } from '@react-router/dev/vite'
      import { troupe } from '@troupe/actors/vite'
      export default { plugins: [reactRouter(), troupe()], resolve: { tsconfigPaths: true } }`,
    ...below('app', {
      ...shop('~/'),
      ...settingsOf('import.meta.env.VITE_GREETING, import.meta.env.VITE_RELEASE'),
      'entry.server.tsx': `${fileOfGuide('app/entry.server.tsx')}
        import { renderToString } from 'react-dom/server'
        import { ServerRouter } from 'react-router'
        ${SEND_INVOICES}
        export default (request, status, headers, context) =>
          new Response(renderToString(<ServerRouter context={context} url={request.url} />), { status, headers })`,
      'root.tsx': `import { Outlet } from 'react-router'
        export default function App() { return <html><body><Outlet /></body></html> }`,
      'routes.ts': `import { index, route } from '@react-router/dev/routes'
        export default [index('routes/home.tsx'), route('carts/:id', 'routes/carts.ts'), route('shop/:action', 'routes/shop.ts')]`,
      'routes/home.tsx': `import { actors } from '~/system'
        export const loader = async () => (await actors()).carts.at('ann').ask.add('tea')
        export default function Home({ loaderData }) { return <output>{loaderData}</output> }`,
      'routes/carts.ts': `import { actors } from '~/system'
        export const action = async ({ params }) => Response.json(await (await actors()).carts.at(params.id).ask.add('tea'))`,
      'routes/shop.ts': `import { act } from '~/shop'
        import { actors } from '~/system'
        export const action = async ({ params }) => Response.json(await act(params.action, actors))`,
    }),
  },
  modes: [
    { name: 'development', develop: 'react-router dev --host 127.0.0.1 --port $PORT', watchesEnv: true },
    {
      name: 'production',
      build: 'VITE_RELEASE=r42 react-router build',
      serve: 'react-router-serve ./build/server/index.js',
    },
  ],
}
