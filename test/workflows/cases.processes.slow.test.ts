// The cases of cases.ts on SQLite and on PostgreSQL.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { postgres, sqlite, type StoreDescription } from '@troupe/actors/persistent'
import { afterAll, beforeAll, describe } from 'vitest'
import { hasPostgres, PostgresServer, sql, viaPort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { TcpProxy } from '../../packages/actors/test/fixtures/tcp-proxy.ts'
import { type Stage, workflowCases } from './cases.ts'

const LONG_RUN_STEPS = Number(process.env['STEPS'] ?? 6_000)
let stores = 0

async function onStore(
  store: StoreDescription,
  faults: Pick<Stage, 'disturbCommit' | 'claim'>,
  body: (stage: Stage) => Promise<void>,
): Promise<void> {
  let system = await createSystem({ threads: 0, store })
  try {
    await body({
      ...faults,
      get system() {
        return system
      },
      sleep,
      async restart() {
        await system.close()
        system = await createSystem({ threads: 0, store })
      },
    })
  } finally {
    await system.close()
  }
}

describe('SQLite', () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-workflows-'))
  afterAll(() => rmSync(folder, { recursive: true }))

  workflowCases(body => {
    const file = join(folder, `${++stores}.sqlite`)
    const open = (): DatabaseSync => new DatabaseSync(file, { timeout: 5_000 })
    const faults = {
      disturbCommit(): void {
        const db = open()
        db.exec('begin immediate')
        setTimeout(() => db.close(), 100)
      },
      async claim(key: string): Promise<void> {
        using db = open()
        db.prepare("update actor set epoch = epoch + 1000 where grp = 'job' and key = ?").run(key)
      },
    }
    return onStore(sqlite(file), faults, body)
  }, LONG_RUN_STEPS)
})

describe.skipIf(!hasPostgres)('PostgreSQL', () => {
  let server: PostgresServer
  let proxy: TcpProxy
  beforeAll(async () => {
    server = await PostgresServer.start()
    proxy = await TcpProxy.start(Number(new URL(server.url).port))
  }, 60_000)
  afterAll(async () => {
    await proxy.close()
    await server.close()
  })

  workflowCases(body => {
    const schema = `case_${++stores}`
    const faults = {
      disturbCommit: () => proxy.loseAnswer(),
      async claim(key: string): Promise<void> {
        await sql(server.url, `update ${schema}.actor set epoch = epoch + 1000 where grp = 'job' and key = $1`, [key])
      },
    }
    return onStore(postgres(viaPort(server.url, proxy.port), { schema }), faults, body)
  }, LONG_RUN_STEPS)
})
