// What the tests of PostgreSQL under strain share. All that it opens is closed when the test ends.
import pg from 'pg'
import { onTestFinished } from 'vitest'
import type { ActorKey, StateStore } from '../../src/store/contract.ts'
import { postgres, type PostgresOptions } from '../../src/store/description.ts'
import { GroupCommit } from '../../src/store/group-commit.ts'
import { openStore } from '../../src/store/sql/open.ts'
import { migrationSql, POSTGRES_MIGRATIONS } from '../../src/store/sql/postgres/schema.ts'
import { TcpProxy } from '../fixtures/tcp-proxy.ts'
import { realPlatform } from './client.ts'

/** The options of `expect.poll`, for a busy machine. */
export const PATIENTLY = { timeout: 30_000, interval: 20 } as const

let schemas = 0
export const newSchema = (): string => `s${++schemas}`
export const keyOf = (key: string | number): ActorKey => ({ group: 'g', key: String(key) })
export const format1Sql = (schema: string): string => migrationSql(schema, POSTGRES_MIGRATIONS.slice(0, 1))
export const withSetting = (url: string, setting: string): string =>
  `${url}?options=${encodeURIComponent(`-c ${setting}`)}`

export async function open(url: string, options: PostgresOptions = {}): Promise<StateStore> {
  const store = await openStore(postgres(url, { schema: newSchema(), ...options }))
  onTestFinished(() => store.close())
  return store
}

/**
 * A group commit with a single lane, so that all keys are in each other's way. `attempts` has the kind of each result of
 * the store, or 'failed', and `errors` the text of each failure.
 */
export function commitsTo(
  store: StateStore,
  onRewound?: () => void,
): GroupCommit & { attempts: string[]; errors: string[] } {
  const attempts: string[] = []
  const errors: string[] = []
  const exchange: StateStore['exchange'] = async batch => {
    try {
      const result = await store.exchange(batch)
      attempts.push(result.kind)
      return result
    } catch (error) {
      attempts.push('failed')
      errors.push(String(error))
      throw error
    }
  }
  const commits = new GroupCommit({ exchange }, realPlatform, { lanes: 1, onRewound })
  onTestFinished(() => void commits.close())
  return Object.assign(commits, { attempts, errors })
}

export async function proxyTo(port: number): Promise<TcpProxy> {
  const proxy = await TcpProxy.start(port)
  onTestFinished(() => proxy.close())
  return proxy
}

/** Runs statements in a transaction that stays open, with its locks and its snapshot. Returns a function that commits. */
export async function openTransaction(url: string, text: string): Promise<() => Promise<unknown>> {
  const client = new pg.Client(url).on('error', () => {})
  await client.connect()
  onTestFinished(() => client.end())
  await client.query(`begin isolation level repeatable read; ${text}`)
  return () => client.query('commit')
}
