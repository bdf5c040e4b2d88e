// The check of query-model.ts on real stores. Each copy goes from SQLite to PostgreSQL, or back.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type System } from '@troupe/actors'
import { backupStore, copyStore, postgres, sqlite } from '@troupe/actors/persistent'
import { expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { QueryCheck, type Site } from './query-model.ts'

test.skipIf(!hasPostgres).each([1, 2])('a complete answer equals a filter over the states (seed %i)', async seed => {
  const server = await PostgresServer.start()
  const folder = mkdtempSync(join(tmpdir(), 'troupe-queries-'))
  let system: System | undefined
  onTestFinished(async () => {
    await system?.close()
    await server.close()
    rmSync(folder, { recursive: true })
  })
  let files = 0
  const newFile = (): string => join(folder, `${++files}.sqlite`)
  let url = ''
  let store: Parameters<typeof copyStore>[0] = sqlite(newFile())

  const site: Site = {
    async restart() {
      await system?.close()
      return (system = await createSystem({ store, threads: 0 }))
    },
    async startAnother() {
      const another = await createSystem({ store, threads: 0 })
      onTestFinished(() => another.close())
      return another
    },
    async backup() {
      await system!.close()
      if (store.kind === 'postgres') {
        const saved = await server.createDatabase(`template ${new URL(url).pathname.slice(1)}`)
        return () => (store = postgres((url = saved)))
      }
      const file = newFile()
      await backupStore(store, file)
      return () => (store = sqlite(file))
    },
    async copy(prepare) {
      const source = store
      store = source.kind === 'sqlite' ? postgres((url = await server.createDatabase())) : sqlite(newFile())
      await prepare()
      await system!.close()
      await copyStore(source, store)
    },
  }
  expect(await new QueryCheck(site, seed).run(30)).toBeGreaterThan(0)
})
