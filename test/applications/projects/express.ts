// Express, with tsx in development and tsup for production.
import { blockWith, edited, fileOfGuide, fromGuide } from '../guide.ts'
import { ALIAS, BASICS, below, BUNDLER_OPTIONS, LODASH, type Project, VITEST, VITEST_CONFIG } from '../project.ts'
import { SEND_INVOICES, settingsOf, shop } from '../shop.ts'

const ROUTE = `app.post('/shop/:action', async ({ params }, response) => response.json(await act(params.action, actors)))`

export const express: Project = {
  name: 'express',
  files: {
    'package.json': {
      type: 'module',
      dependencies: { ...BASICS, ...LODASH, ...VITEST, express: '5.3.0', tsx: '4.23.16', tsup: '9.0.0' },
    },
    'tsconfig.json': { compilerOptions: { ...BUNDLER_OPTIONS, ...ALIAS } },
    '.env': 'GREETING=hello',
    ...VITEST_CONFIG,
    ...fromGuide('src/cart.test.ts'),
    ...below('src', {
      ...shop(),
      ...settingsOf('process.env.GREETING'),
      'invoices.ts': `process.loadEnvFile()\n${SEND_INVOICES}`,
      'index.ts': `import './invoices'
        import { act } from './shop'
        ${edited(fileOfGuide('src/index.ts'), 'app.post(', `${ROUTE}\n$&`)}`,
    }),
  },
  modes: [
    { name: 'development', develop: 'tsx watch src/index.ts' },
    { name: 'test', test: 'vitest run' },
    { name: 'production', build: blockWith('tsup '), serve: 'node dist/index.js' },
  ],
}
