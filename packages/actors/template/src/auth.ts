// The login, by Better Auth. Users and sessions are in the database, so every node of a cluster knows them.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { backup, DatabaseSync } from 'node:sqlite'
import { betterAuth, type BetterAuthOptions } from 'better-auth'
import { getMigrations } from 'better-auth/db/migration'
import { Pool } from 'pg'
import { env, isDevelopment } from './env.ts'

const database = env.DATABASE_URL ? openPostgres(env.DATABASE_URL) : openSqlite()
const options = {
  database,
  baseURL: env.APP_URL,
  trustedOrigins: [env.APP_URL.replace('//localhost:', '//127.0.0.1:')],
  basePath: '/auth',
  secret: env.AUTH_SECRET,
  emailAndPassword: { enabled: true },
  rateLimit: { enabled: !isDevelopment },
} satisfies BetterAuthOptions

await createTables()
export const auth = betterAuth(options)

/** Adds the users to a backup. Their ids are the keys of the carts, so a backup without them is useless. */
export async function backUpUsers(folder: string): Promise<void> {
  if (database instanceof Pool) throw new Error('The users are in PostgreSQL. Back up the whole database with pg_dump.')
  await backup(database, join(folder, 'users.sqlite'))
}

function openSqlite(): DatabaseSync {
  mkdirSync('data', { recursive: true })
  return new DatabaseSync('data/users.sqlite')
}

function openPostgres(connectionString: string): Pool {
  const pool = new Pool({ connectionString, connectionTimeoutMillis: 10_000 })
  return pool.on('error', error => console.warn(`The login has lost a database connection: ${error.message}`))
}

async function createTables(): Promise<void> {
  // Nodes that start together take turns. The lock ends with its connection.
  const lock = database instanceof Pool ? await database.connect() : undefined
  await lock?.query(`begin; select pg_advisory_xact_lock(hashtext('auth tables'))`)
  const { runMigrations } = await getMigrations(options)
  await runMigrations()
  lock?.release(true)
}
