// Child processes of Node.js for tests, alone or as the nodes of a cluster.
//
// Invariants: messages are kept, so a test cannot miss one by listening late. Waiting for a message or for
// output fails when the process ends, with its standard error.
import { type ChildProcess, fork, type Serializable } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

export interface ProcessOptions {
  readonly cwd?: string
  /** Is added to the environment of the test. */
  readonly env?: NodeJS.ProcessEnv
  /** A program that runs in place of Node.js, and starts it from `execArgv`. */
  readonly execPath?: string
  readonly execArgv?: string[]
  /** Keeps its standard error out of the test's output. */
  readonly quiet?: boolean
}

/** The environment of a process that ignores the built packages, such as one of an earlier release. */
export const ON_SOURCES: NodeJS.ProcessEnv = { NODE_OPTIONS: '' }

export class TestProcess {
  /** Resolves with its exit code, or with the signal that has ended it. */
  readonly ended: Promise<number | NodeJS.Signals>
  hasEnded = false
  stdout = ''
  stderr = ''
  readonly #program: string
  readonly #child: ChildProcess
  readonly #messages: unknown[] = []
  #firstUnread = 0
  #changed = Promise.withResolvers<void>()

  /** An argument that is no string is passed as JSON. */
  constructor(
    program: string | URL,
    args: readonly unknown[] = [],
    { cwd, env, execPath, execArgv = [], quiet }: ProcessOptions = {},
  ) {
    const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV)/.test(name))
    const texts = args.map(arg => (typeof arg === 'string' ? arg : JSON.stringify(arg)))
    this.#program = String(program)
    this.#child = fork(program, texts, {
      cwd,
      env: { ...Object.fromEntries(inherited), ...env },
      execPath,
      execArgv,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
    this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
      this.#notify()
    })
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text
      if (quiet !== true) process.stderr.write(text)
    })
    this.onMessage(message => {
      this.#messages.push(message)
      this.#notify()
    })
    this.ended = new Promise(resolve => {
      this.#child.once('close', (code, signal) => {
        this.hasEnded = true
        this.#notify()
        resolve(signal ?? code!)
      })
    })
  }

  get pid(): number {
    return this.#child.pid!
  }

  onMessage(listener: (message: never) => unknown): this {
    this.#child.on('message', message => listener(message as never))
    return this
  }

  /** Resolves with the first message that fits, also if it has arrived already. */
  async find<T>(fits: (message: T, index: number) => boolean): Promise<T> {
    for (let index = 0; ; await this.#changed.promise) {
      for (; index < this.#messages.length; index++) {
        const message = this.#messages[index] as T
        if (fits(message, index)) return message
      }
      if (this.hasEnded) throw await this.#endedError()
    }
  }

  /** The whole lines of its standard output. */
  get lines(): string[] {
    return this.stdout.split('\n').slice(0, -1)
  }

  /** Resolves with `lines`, once there are at least `count` of them. */
  async printed(count = 1): Promise<string[]> {
    for (; this.lines.length < count; await this.#changed.promise) if (this.hasEnded) throw await this.#endedError()
    return this.lines
  }

  /** Resolves with its messages, one for each call. */
  next<T>(): Promise<T> {
    const wanted = this.#firstUnread++
    return this.find<T>((_, index) => index === wanted)
  }

  send(message: Serializable): void {
    this.#child.send(message, () => {}) // If the process has ended, the wait for its answer says so.
  }

  /** Sends a message, and resolves with the first one that arrives afterwards. */
  ask<T>(message: Serializable): Promise<T> {
    this.#firstUnread = Math.max(this.#firstUnread, this.#messages.length)
    this.send(message)
    return this.next()
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal)
    await this.ended
  }

  #notify(): void {
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
  }

  async #endedError(): Promise<Error> {
    return new Error(`${this.#program} has ended (${await this.ended})\n${this.stderr}`)
  }
}

/** Starts a process that is killed when the current test ends. */
export function forkForTest(...args: ConstructorParameters<typeof TestProcess>): TestProcess {
  const child = new TestProcess(...args)
  onTestFinished(() => child.kill())
  return child
}

/** Processes by the names of their nodes, and a folder for their sockets and data. */
export class ProcessCluster<P extends TestProcess = TestProcess> {
  readonly folder: string
  /** All that were started, also those that have ended. */
  readonly processes: P[] = []
  readonly #byName = new Map<string, P>()
  readonly #ownsFolder: boolean

  /** Without a folder it makes one, which `end` deletes. */
  constructor(folder?: string) {
    this.#ownsFolder = folder === undefined
    this.folder = folder ?? mkdtempSync(join(tmpdir(), 'troupe-nodes-'))
  }

  /** The nodes that `kill` has not removed. */
  get names(): string[] {
    return [...this.#byName.keys()]
  }

  readonly address = (name: string): string => `unix:${join(this.folder, `${name}.sock`)}`
  readonly dataDir = (name: string): string => join(this.folder, name)

  set(name: string, child: P): P {
    this.#byName.set(name, child)
    this.processes.push(child)
    return child
  }

  get(name: string): P {
    const child = this.#byName.get(name)
    if (child === undefined) throw new Error(`the cluster has no node '${name}'`)
    return child
  }

  async kill(...names: readonly string[]): Promise<void> {
    const children = names.map(name => this.get(name))
    for (const name of names) this.#byName.delete(name)
    await Promise.all(children.map(child => child.kill()))
  }

  /** Closes what the test's own process has in the folder. */
  protected async closeOwnNode(): Promise<void> {}

  async end(): Promise<void> {
    await Promise.all(this.processes.map(child => child.kill()))
    await this.closeOwnNode()
    if (this.#ownsFolder) rmSync(this.folder, { recursive: true, force: true })
  }
}
