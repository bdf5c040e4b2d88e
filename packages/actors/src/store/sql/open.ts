// Opens the store that a description names, on the thread that is to use it.
//
// Invariant: when this resolves, the tables are in a format that this release knows. When it rejects, nothing stays open.
import type { StateStore } from '../contract.ts'
import type { StoreDescription } from '../description.ts'
import { serverAt } from './postgres-pool.ts'
import { setUp } from './postgres-setup.ts'
import { PostgresStore } from './postgres.ts'
import { SqliteFile } from './sqlite-file.ts'
import { SqliteStore } from './sqlite.ts'

/**
 * Creates or migrates the tables if need be. It tries once: it rejects with StoreUnavailable if another attempt may work,
 * and with StoreUnusable if somebody must act first.
 */
export async function openStore(description: StoreDescription): Promise<StateStore> {
  if (description.kind === 'sqlite') return new SqliteStore(await SqliteFile.open(description.path))
  const server = await serverAt(description.url)
  const store = new PostgresStore(server, description, await setUp(server, description))
  await store.keepSession()
  return store
}
