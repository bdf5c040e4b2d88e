// The built shop as an operator runs it: on SQLite or PostgreSQL, alone or behind nginx with the README's settings.
//
// Invariant: each deployment has its own data, and ends with its test.
import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished } from 'vitest'
import { freePort, PostgresServer, sql } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { forkForTest, type TestProcess } from '../harness/processes.ts'
import { node, run, type Said } from '../harness/run.ts'
import { lastingPort, TEMPLATE } from './project.ts'
import { expectReady, PATIENTLY } from './shopper.ts'

// Debian keeps nginx outside the PATH of ordinary users.
const NGINX_ENV = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` }
export const hasNginx: boolean =
  process.env['CI'] !== undefined || spawnSync('nginx', ['-v'], { env: NGINX_ENV }).status === 0

export type Setup = 'SQLite' | 'PostgreSQL' | 'nginx with TLS'

export class Deployment {
  /** The server's working directory. */
  readonly folder: string = mkdtempSync(join(tmpdir(), 'troupe-shop-'))
  /** The address that users open. */
  url = ''
  database: PostgresServer | undefined
  readonly #app: string
  readonly #env: NodeJS.ProcessEnv = {
    NODE_ENV: 'production',
    TEST: undefined, // Better Auth would skip checks
    AUTH_SECRET: randomBytes(32).toString('hex'),
  }
  #server: TestProcess | undefined

  private constructor(app: string) {
    this.#app = app
    symlinkSync(join(app, 'dist'), join(this.folder, 'dist'))
    onTestFinished(() => rmSync(this.folder, { recursive: true }))
  }

  /** `app` is the folder of a built project. */
  static async start(app: string, setup: Setup): Promise<Deployment> {
    const shop = new Deployment(app)
    const port = await lastingPort(25_000)
    const hasProxy = setup === 'nginx with TLS'
    shop.url = hasProxy ? await startNginx(shop.folder, port) : `http://127.0.0.1:${port}`
    Object.assign(shop.#env, { APP_URL: shop.url, PORT: String(port), PROXIES: hasProxy ? '1' : undefined })
    if (setup === 'PostgreSQL') await shop.useNewDatabase()
    await shop.start()
    return shop
  }

  async useNewDatabase(): Promise<PostgresServer> {
    const database = await PostgresServer.start()
    onTestFinished(() => database.close())
    return (this.database = database)
  }
  async start(): Promise<void> {
    const env = { ...this.#env, DATABASE_URL: this.database?.url }
    this.#server = forkForTest(join(this.#app, 'src/main.ts'), [], { cwd: this.folder, env })
    await expectReady(`http://127.0.0.1:${this.#env['PORT']}`)
  }
  async kill(): Promise<void> {
    await this.#server!.kill()
  }
  /** Runs `npx troupe` on the server. */
  troupe(...args: string[]): Promise<Said> {
    return node([join(this.#app, 'node_modules/.bin/troupe'), ...args], { cwd: this.folder })
  }
  async expireSessions(): Promise<void> {
    const statement = `update session set "expiresAt" = '2020-01-01T00:00:00.000Z'`
    if (this.database) return void (await sql(this.database.url, statement))
    using users = new DatabaseSync(join(this.folder, 'data/users.sqlite'), { timeout: 10_000 })
    users.exec(statement)
  }
}

/** Starts nginx with a self-signed certificate, which it writes to `cert.pem`, and returns its URL. */
async function startNginx(folder: string, upstreamPort: number): Promise<string> {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem -out cert.pem'
  await run('openssl', `${request} -subj /CN=shop -addext subjectAltName=IP:127.0.0.1`.split(' '), { cwd: folder })
  const port = await freePort()
  const recipe = /```nginx\n([^]*?)```/
    .exec(readFileSync(join(TEMPLATE, 'README.md'), 'utf8'))![1]!
    .replace('listen 443', `listen 127.0.0.1:${port}`)
    .replace(':3000;', `:${upstreamPort};`)
    .replaceAll('/etc/ssl/shop', folder)
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  const http = `access_log off; ${paths.join(' ')}\n${recipe}`
  const main = 'daemon off; master_process off; pid pid; error_log stderr crit; events {}'
  writeFileSync(join(folder, 'nginx.conf'), `${main} http { ${http} }`)
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], { env: NGINX_ENV, stdio: 'inherit' })
  const exited = once(nginx, 'exit')
  onTestFinished(async () => {
    nginx.kill('SIGKILL')
    await exited
  })
  await expect.poll(() => once(connect(port, '127.0.0.1').end(), 'connect'), PATIENTLY).toEqual([])
  return `https://127.0.0.1:${port}`
}
