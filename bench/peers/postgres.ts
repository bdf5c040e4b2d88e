// The PostgreSQL server that all contenders of a run share. It has the default settings, so it syncs each commit.
//
// Invariants: it listens on 127.0.0.1 alone, and ends with the process that has started it (servers.ts). Under root it
// runs as `postgres`, or else as `nobody`.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { freePort } from './processes.ts'
import { findProgram, serveFile, type ServeOptions } from './servers.ts'

/** The environment variable that gives a trial the server's URL. */
export const POSTGRES_URL = 'TROUPE_BENCH_POSTGRES'
/** Debian keeps the server's programs off the PATH, in a folder for each version. */
const DEBIAN = '/usr/lib/postgresql'
const START_TIMEOUT_MS = 30_000

/** The folder with the programs `postgres` and `initdb`, if they are installed. */
export function findPostgres(): string | undefined {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).toSorted((a, b) => Number(b) - Number(a)) : []
  const server = versions.map(version => join(DEBIAN, version, 'bin/postgres')).find(existsSync)
  const found = server ?? findProgram('postgres')
  return found && dirname(realpathSync(found))
}

function serverUser(): ServeOptions['user'] {
  if (process.getuid?.() !== 0) return undefined
  const idOf = (flag: string, user: string): number => Number.parseInt(String(spawnSync('id', [flag, user]).stdout))
  const user = Number.isNaN(idOf('-u', 'postgres')) ? 'nobody' : 'postgres'
  return { uid: idOf('-u', user), gid: idOf('-g', user) }
}

export async function startPostgres(programs: string, overrides: object = {}): Promise<{ url: string; stop(): void }> {
  const [port, user] = [await freePort(), serverUser()]
  const settings = { port, listen_addresses: '127.0.0.1', unix_socket_directories: '', ...overrides }
  const initialize = (folder: string): string[] => {
    const options = ['--username=postgres', '--auth=trust', '--encoding=UTF8', '--locale=C', '--no-sync']
    execFileSync(join(programs, 'initdb'), [...options, folder], { ...user, cwd: folder })
    return ['-D', folder, ...Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`])]
  }
  // after SIGKILL it would leave its shared memory behind
  const stop = serveFile(join(programs, 'postgres'), initialize, { user, signal: 'TERM' })
  const url = `postgres://postgres@127.0.0.1:${port}/postgres`
  for (const deadline = performance.now() + START_TIMEOUT_MS; ; await sleep(50)) {
    try {
      await query(url, 'select 1')
      return { url, stop }
    } catch (error) {
      if (performance.now() < deadline) continue
      stop()
      throw error
    }
  }
}

/** In a trial: the URL of the run's server. A trial that is started by hand gets a server of its own. */
export async function postgresUrl(): Promise<string> {
  const shared = process.env[POSTGRES_URL]
  if (shared !== undefined) return shared
  const programs = findPostgres()
  if (programs === undefined) throw new Error('PostgreSQL is not installed')
  return (await startPostgres(programs)).url
}

/** Runs statements on a connection of their own. */
export async function query(url: string, text: string): Promise<Record<string, string>[]> {
  const client = new pg.Client(url)
  await client.connect()
  try {
    return (await client.query<Record<string, string>>(text)).rows
  } finally {
    await client.end()
  }
}
