// A folder outside the checkout for `troupe create`, and a newcomer's shell in it.
//
// Invariant: nothing of the workspace is on that shell's PATH, so npm runs on the machine's own Node.js.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { root, run } from '../harness/run.ts'

export const COMMAND: string = join(root, 'packages/actors/src/command/main.ts')
export const TEMPLATE: string = join(root, 'packages/actors/template')
export const TIMEOUT_MS = 600_000

const SHELL_ENV: NodeJS.ProcessEnv = {
  PATH: process.env['PATH']!.split(delimiter)
    .filter(folder => !folder.includes('node_modules/.'))
    .join(delimiter),
  NODE_ENV: undefined,
  NODE_OPTIONS: undefined,
  NODE_PATH: undefined,
  TEST: undefined, // Better Auth would skip checks
  DATABASE_URL: undefined,
  npm_config_audit: 'false',
  npm_config_prefer_offline: 'true',
}

export class Project {
  readonly parent: string = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-project-')))
  readonly folder: string = join(this.parent, 'My App')

  /** Resolves with what the command prints. */
  async run(command: string, cwd: string = this.folder): Promise<string> {
    return (await run('sh', ['-c', command], { cwd, env: SHELL_ENV, timeout: TIMEOUT_MS })).stdout
  }
  read(file: string): string {
    return readFileSync(join(this.folder, file), 'utf8')
  }
  /** Replaces the file by a new one, as many editors do. */
  save(file: string, text: string): void {
    mkdirSync(dirname(join(this.folder, file)), { recursive: true })
    writeFileSync(join(this.parent, 'saved'), text)
    renameSync(join(this.parent, 'saved'), join(this.folder, file))
  }
  /** Starts a script of development on free ports. */
  async develop(command: string): Promise<DevServer> {
    const [page, server] = await Promise.all([lastingPort(20_000), lastingPort(25_000)])
    return new DevServer(command, this.folder, `http://localhost:${page}`, server)
  }
  [Symbol.dispose](): void {
    rmSync(this.parent, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** A free port below those that the system hands out, so that no other test gets it while the server restarts. */
export async function lastingPort(from: number): Promise<number> {
  for (let port = from + randomInt(4_000); ; port++) {
    const server = createServer().listen(port, '127.0.0.1')
    const isFree = await once(server, 'listening').then(
      () => true,
      () => false,
    )
    await new Promise(resolve => server.close(resolve))
    if (isFree) return port
  }
}

class DevServer {
  readonly url: string
  readonly port: number
  output = ''
  readonly #shell: ChildProcess
  readonly #closed: Promise<unknown>

  constructor(command: string, cwd: string, url: string, port: number) {
    this.url = url
    this.port = port
    const env = { ...process.env, ...SHELL_ENV, APP_URL: url, PORT: String(port) }
    this.#shell = spawn(command, { cwd, env, shell: true, detached: true })
    this.#closed = once(this.#shell, 'close')
    for (const stream of [this.#shell.stdout!, this.#shell.stderr!])
      stream.setEncoding('utf8').on('data', (text: string) => (this.output += text))
  }
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#shell.exitCode === null) process.kill(-this.#shell.pid!, 'SIGKILL')
    await this.#closed
  }
}
