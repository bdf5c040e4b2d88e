// The frameworks whose server is Nitro: Nuxt with Nitro 2, and TanStack Start with Nitro 3.
import { edited, fileOfGuide, fromGuide } from '../guide.ts'
import { ALIAS, BASICS, below, BUNDLER_OPTIONS, LODASH, type Mode, type Project, REACT, VITE } from '../project.ts'
import { PEERS, SEND_INVOICES, settingsOf, shop, USE_PEERS } from '../shop.ts'

const productionModes = (build: string, variables = ''): Mode[] => [
  { name: 'production', build, serve: `${variables} node .output/server/index.mjs` },
  { name: 'moved', build, output: '.output', maxMegabytes: 20, serve: `${variables} node server/index.mjs` },
]

export const nuxt: Project = {
  name: 'nuxt',
  files: {
    'package.json': { type: 'module', dependencies: { ...BASICS, ...LODASH, ...PEERS, nuxt: '4.7.1' } },
    'tsconfig.json': { files: [], references: [{ path: './.nuxt/tsconfig.server.json' }] },
    '.env': 'NUXT_GREETING=hello',
    'nuxt.config.ts': edited(
      fileOfGuide('nuxt.config.ts'),
      'defineNuxtConfig({',
      `$& runtimeConfig: { greeting: '' }, routeRules: { [process.env.ROUTE ?? '/none']: { prerender: !!process.env.ROUTE } },`,
    ),
    ...fromGuide('server/plugins/troupe.ts'),
    ...below('server', {
      ...shop('~~/server/'),
      ...settingsOf('useRuntimeConfig().greeting, usePeers()', USE_PEERS),
      'plugins/invoices.ts': `export default defineNitroPlugin(() => { ${SEND_INVOICES} })`,
      'routes/carts/[id].ts': `import { actors } from '../../system'
        export default defineEventHandler(async event => (await actors()).carts.at(event.context.params.id).ask.add('tea'))`,
      'routes/shop/[action].ts': `import { act } from '../../shop'
        import { actors } from '../../system'
        export default defineEventHandler(async event => Response.json(await act(event.context.params.action, actors)))`,
    }),
  },
  modes: [
    { name: 'development', develop: 'nuxt dev', watchesEnv: true },
    // Nuxt's output does not read `.env`.
    ...productionModes('nuxt build', 'NUXT_GREETING=hello'),
    { name: 'prerender', test: 'ROUTE=/carts/ann nuxt build && grep 3 .output/public/carts/ann*', warns: /on a copy/ },
  ],
}

export const tanstack: Project = {
  name: 'tanstack',
  files: {
    'package.json': {
      type: 'module',
      imports: { '#/*': './src/*' },
      dependencies: {
        ...BASICS,
        ...LODASH,
        ...PEERS,
        ...REACT,
        '@tanstack/react-router': '1.171.0',
        '@tanstack/react-start': '1.170.1',
        nitro: '3.0.261103-rc',
      },
      devDependencies: { ...VITE, '@vitejs/plugin-react': '6.4.0' },
    },
    'tsconfig.json': {
      compilerOptions: { ...BUNDLER_OPTIONS, jsx: 'react-jsx', paths: { '#/*': ['./src/*'], ...ALIAS.paths } },
    },
    '.env': 'VITE_GREETING=hello\nVITE_RELEASE=unreleased',
    'vite.config.ts': `import { tanstackStart } from '@tanstack/react-start/plugin/vite'
      import { troupe } from '@troupe/actors/vite'
      import viteReact from '@vitejs/plugin-react'
      import { nitro } from 'nitro/vite'
      export default { resolve: { tsconfigPaths: true }, plugins: [nitro(), tanstackStart(), viteReact(), troupe()] }`,
    ...below('src', {
      ...shop('#/'),
      ...settingsOf('import.meta.env.VITE_GREETING, import.meta.env.VITE_RELEASE, usePeers()', USE_PEERS),
      'server.ts': `${fileOfGuide('src/server.ts')}\n${SEND_INVOICES}`,
      'router.tsx': `import { createRouter } from '@tanstack/react-router'
        import { routeTree } from './routeTree.gen'
        export const getRouter = () => createRouter({ routeTree })`,
      'routes/__root.tsx': `import { createRootRoute, Scripts } from '@tanstack/react-router'
        export const Route = createRootRoute({ shellComponent: ({ children }) => <html><body>{children}<Scripts /></body></html> })`,
      'routes/carts.$id.ts': `import { createFileRoute } from '@tanstack/react-router'
        import { actors } from '#/system'
        export const Route = createFileRoute('/carts/$id')({
          server: { handlers: { POST: async ({ params }) => Response.json(await (await actors()).carts.at(params.id).ask.add('tea')) } },
        })`,
      'routes/shop.$action.ts': `import { createFileRoute } from '@tanstack/react-router'
        import { act } from '#/shop'
        import { actors } from '#/system'
        export const Route = createFileRoute('/shop/$action')({
          server: { handlers: { POST: async ({ params }) => Response.json(await act(params.action, actors)) } },
        })`,
    }),
  },
  modes: [
    { name: 'development', develop: 'vite dev --host 127.0.0.1 --port $PORT', watchesEnv: true },
    ...productionModes('VITE_RELEASE=r42 vite build'),
  ],
}
