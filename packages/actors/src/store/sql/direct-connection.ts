// One connection to a store in SQLite or PostgreSQL, for copies and readers outside a system.
//
// Invariant: it starts no transaction by itself, so that of its caller spans all statements.
import type { Page } from '../contract.ts'
import type { PostgresDescription } from '../description.ts'
import { PostgresConnection } from './postgres/pool.ts'
import { quoted } from './postgres/schema.ts'
import { serverAt } from './postgres/server.ts'
import { locationOf, setUp } from './postgres/setup.ts'
import { readPage } from './postgres/postgres.ts'
import type { Database, PagedSelect, SqlValue, Statement } from './queries.ts'
import { positional, type SqliteFile } from './sqlite/file.ts'

export interface DirectConnection extends Pick<Database, 'prefix'> {
  readonly id: string
  readonly location: string
  readonly query: <T>(text: string, ...values: SqlValue[]) => Promise<T[]>
  readonly page: <T>(select: PagedSelect) => Promise<Page<T>>
  readonly close: () => void
}

export function fileConnection(file: SqliteFile): DirectConnection {
  return {
    id: file.id,
    location: file.path,
    prefix: '',
    query: <T>(text: string, ...values: SqlValue[]) =>
      file.explained(() => [...file.each<T>(...positional({ text, values }))]),
    page: select => file.explained(() => file.readPage(select)),
    close: () => file.close(),
  }
}

/** `timeoutMs` is that of each statement. */
export async function serverConnection(
  description: PostgresDescription,
  { mustExist, timeoutMs }: { mustExist: boolean; timeoutMs: number },
): Promise<DirectConnection> {
  const server = await serverAt(description)
  const id = await setUp(server, description, { mustExist })
  const connection = new PostgresConnection(server)
  await connection.connect(description.timeout)
  const run = <T>(statement: Statement): Promise<T[]> => connection.query(statement, timeoutMs)
  return {
    id,
    location: locationOf(server, description.schema),
    prefix: `${quoted(description.schema)}.`,
    query: (text, ...values) => run({ text, values }),
    page: select => readPage(select, run),
    close: () => connection.close(),
  }
}
