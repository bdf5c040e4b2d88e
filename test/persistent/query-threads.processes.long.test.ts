// Queries under steady writes on real threads. As under Next.js, the main thread may run a minified bundle while the
// others load the source.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'rolldown'
import { expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { node, root } from '../harness/run.ts'

test.for([
  ['source', 'SQLite', 5_100, 'main: 5100, worker: 5100'],
  ['bundle', 'SQLite', 300, 'main: 300, worker: 300'],
  ['bundle', 'PostgreSQL', 300, 'main: 300, worker: 300'],
  ['bundle', 'PostgreSQL', 5_100, 'main: 5100, worker: 5100'],
] as const)('the %s on %s with %i keys answers %s', async ([kind, store, keys, expected], { skip }) => {
  if (store === 'PostgreSQL' && !hasPostgres) skip('PostgreSQL is not installed')
  const server = store === 'PostgreSQL' ? await PostgresServer.start() : undefined
  const cwd = mkdtempSync(join(root, 'node_modules/.queries-')) // where the bundle finds its packages
  onTestFinished(async () => {
    await server?.close()
    rmSync(cwd, { recursive: true })
  })
  const files = { source: join(import.meta.dirname, 'query-process.ts'), bundle: join(cwd, 'main.mjs') }
  await build({
    input: files.source,
    platform: 'node',
    external: [/^@troupe\//, 'zod'],
    transform: { define: { 'import.meta': JSON.stringify({ url: new URL('indexed-order.ts', import.meta.url) }) } },
    output: { file: files.bundle, minify: true },
  })
  const { stdout } = await node([files[kind], server?.url ?? 'store.sqlite', String(keys)], { cwd, timeout: 120_000 })
  expect(stdout.trim()).toBe(expected)
})
