// Runs the tests of a file on both real stores. Each test gets an empty store, and starts systems on it.
//
// Invariants: a system's actors and its store have threads of their own. Systems of one test form no cluster, so each believes that it owns every
// key. All that a test has started ends with it.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, type Keyed, type System, type SystemOptions } from '@troupe/actors'
import { persistent, postgres, type StoreDescription } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, onTestFinished } from 'vitest'
import { hasPostgres, PostgresServer, viaPort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { TcpProxy } from '../../packages/actors/test/fixtures/tcp-proxy.ts'
import { box } from './actors.ts'
import { type Database, PostgresDatabase, SqliteDatabase } from './databases.ts'
import { World } from './world.ts'

/** Call options for an ask that must outlast an outage. */
export const PATIENT = { deadline: 60_000 }

export interface Started extends AsyncDisposable {
  readonly system: System
  readonly boxes: Keyed<typeof box>
  /** Faults, lost threads and dead letters, as text. */
  readonly troubles: string[]
}

export class Lab<D extends Database = Database> {
  readonly database: D
  readonly world = new World(mkdtempSync(join(tmpdir(), 'troupe-world-')))
  #store: StoreDescription

  constructor(database: D) {
    this.database = database
    this.#store = database.store
    onTestFinished(() => {
      rmSync(this.world.folder, { recursive: true, force: true, maxRetries: 20 })
      if (database instanceof SqliteDatabase) database.remove()
    })
  }

  async start(options: SystemOptions = {}): Promise<Started> {
    const system = await createSystem({ threads: 1, store: this.#store, ...options })
    onTestFinished(() => system.close())
    const troubles: string[] = []
    system.on('fault', ({ actor, error }) => troubles.push(`${actor}: ${String(error)}`))
    system.on('threadLost', ({ error }) => troubles.push(`a thread is lost: ${String(error)}`))
    system.on('deadLetter', ({ reason }) => troubles.push(`a dead letter: ${reason}`))
    system.on('log', () => {}).on('storeChanged', () => {})
    const boxes = await system.spawn(sharded(persistent(box), { shards: 4 }))
    return { system, boxes, troubles, [Symbol.asyncDispose]: () => system.close() }
  }

  /** Starts a system, works with it, and closes it. */
  async once<T>(work: (started: Started) => Promise<T>): Promise<T> {
    await using started = await this.start()
    return await work(started)
  }

  /** Puts a proxy between PostgreSQL and the systems that start from now on. */
  async proxy(this: Lab<PostgresDatabase>): Promise<TcpProxy> {
    const { server, schema } = this.database
    const proxy = await TcpProxy.start(server.port)
    onTestFinished(() => proxy.close())
    this.#store = postgres(viaPort(server.url, proxy.port), { schema })
    return proxy
  }
}

export interface Suites {
  readonly both?: (newLab: () => Lab) => void
  readonly sqlite?: (newLab: () => Lab<SqliteDatabase>) => void
  readonly postgres?: (newLab: () => Lab<PostgresDatabase>) => void
}

/** Declares the tests of `both` for each store, and the others for their own. One server serves the whole file. */
export function onStores({ both, sqlite, postgres }: Suites): void {
  describe('SQLite', () => {
    for (const suite of [both, sqlite]) suite?.(() => new Lab(new SqliteDatabase()))
  })
  describe.skipIf(!hasPostgres)('PostgreSQL', () => {
    let server: PostgresServer
    beforeAll(async () => void (server = await PostgresServer.start()))
    afterAll(() => server.close())
    for (const suite of [both, postgres]) suite?.(() => new Lab(new PostgresDatabase(server)))
  })
}

export const range = (length: number): number[] => Array.from({ length }, (_, n) => n)
