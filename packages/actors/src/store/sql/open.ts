// Opens the store that a description names, on the thread that will use it.
//
// Invariant: after success, the tables have a format that this release knows. After a failure, nothing stays open.
import type { StateStore } from '../contract.ts'
import type { StoreDescription } from '../description.ts'
import { serverAt } from './postgres/server.ts'
import type { TimeListener } from './postgres/session.ts'
import { setUp } from './postgres/setup.ts'
import { PostgresStore } from './postgres/postgres.ts'
import { SqliteFile } from './sqlite/file.ts'
import { SqliteStore } from './sqlite/sqlite.ts'

/**
 * Opens a store, and creates or migrates its tables if needed. It does not retry: it rejects with StoreUnavailable if
 * another attempt may work, and with StoreUnusable if an operator must act first. `onTime` gets the time of
 * a database server, which is read now and every few seconds.
 */
export async function openStore(description: StoreDescription, onTime?: TimeListener): Promise<StateStore> {
  switch (description.kind) {
    case 'sqlite':
      return new SqliteStore(await SqliteFile.open(description.path))
    case 'postgres': {
      const server = await serverAt(description)
      const store = new PostgresStore(server, description, await setUp(server, description))
      await store.keepSession(onTime)
      return store
    }
  }
}
