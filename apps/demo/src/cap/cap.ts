// `pnpm demo cap [--svg FILE]`: three processes, of which one is cut off from the others for a while. On all of them
// one behavior is asked under two hostings: one that stays consistent, and one that stays available. Then it is checked
// that each has kept its promise.
//
// Invariants: the sockets are real; the switch in their way is that of `pnpm chaos`. A process that the others have
// declared down is started again, with its data. None outlives this one.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CapTask, FromCapNode } from './cap-node.ts'
import { UsageError } from '../command-line.ts'
import { type Called, HOSTINGS, inLines, picture, type Seen, wrongIn } from './time-line.ts'

const NODES = ['a', 'b', 'c']
const AWAY = 'c'
/** ms before the cut, during it at least, and after it. */
const [BEFORE, DURING, AFTER] = [3_000, 8_000, 4_000]
/** Calls that the smaller side has answered by itself before it is let in again. */
const ALONE = 10
/** Calls that each node has had answered, one after the other, before time begins. */
const STEADY = 10
/** ms within which a process is there. */
const WITHIN = 120_000
const SWITCH = new URL('../../../../test/chaos/injected.ts', import.meta.url)

/** Gives the exit code. */
export async function cap(args: readonly string[]): Promise<number> {
  const file = args[0] === '--svg' ? args[1] : undefined
  if (args.length !== (file === undefined ? 0 : 2)) throw new UsageError('usage: pnpm demo cap [--svg FILE]')
  const cluster = new Cluster()
  try {
    process.stdout.write('Three processes begin …\n')
    const seen = await cluster.run()
    if (file !== undefined) writeFileSync(file, picture(seen))
    const wrong = wrongIn(seen)
    const verdict =
      wrong.length === 0 ? 'Each hosting has kept its promise: nothing that was answered is lost.' : wrong.join('\n')
    process.stdout.write(`${inLines(seen)}${verdict}\n`)
    return wrong.length === 0 ? 0 : 1
  } finally {
    cluster.end()
  }
}

class Cluster {
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-cap-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #calls: Called[] = []
  readonly #open = new Set<string>()
  readonly #shown = new Map<string, Extract<FromCapNode, { kind: 'shows' }>['shown']>()
  #began = 0
  #isOver = false

  async run(): Promise<Seen> {
    for (const name of NODES) {
      this.#cut(name, [])
      this.#start(name)
    }
    await this.#until(() => this.#open.size === NODES.length && this.#isSteady)
    this.#began = Date.now()
    this.#calls.length = 0
    await sleep(BEFORE)
    const from = this.#now
    this.#split(true)
    await sleep(DURING)
    // on a busy machine it takes a while to find out that nobody else can be heard
    const isAlone = ({ node, hosting, at }: Called): boolean => node === AWAY && hosting === 'available' && at > from
    await this.#until(() => this.#calls.filter(isAlone).length > ALONE)
    const to = this.#now
    this.#split(false)
    await sleep(AFTER)
    await this.#until(() => this.#open.size === NODES.length)
    await sleep(AFTER / 2)
    for (const one of this.#processes.values()) one.send('show')
    await this.#until(() => this.#shown.size === NODES.length)
    const shown = HOSTINGS.map(hosting => [
      hosting,
      Object.fromEntries([...this.#shown].map(([name, all]) => [name, all[hosting]])),
    ])
    return {
      nodes: NODES,
      calls: this.#calls,
      cut: { node: AWAY, from, to },
      shown: Object.fromEntries(shown) as Seen['shown'],
    }
  }
  /** All have answered for a while: what is refused while they start says nothing about a cut. */
  get #isSteady(): boolean {
    return NODES.every(node =>
      HOSTINGS.every(hosting => {
        const last = this.#calls.filter(call => call.node === node && call.hosting === hosting).slice(-STEADY)
        return last.length === STEADY && last.every(({ refused }) => refused === undefined)
      }),
    )
  }
  get #now(): number {
    return Date.now() - this.#began
  }
  async #until(isSo: () => boolean): Promise<void> {
    for (const until = Date.now() + WITHIN; !isSo(); await sleep(50))
      if (Date.now() > until) throw new Error(`the nodes were not ready within ${WITHIN / 1_000} s`)
  }
  #split(isCut: boolean): void {
    const others = NODES.filter(name => name !== AWAY)
    this.#cut(AWAY, isCut ? others : [])
    for (const name of others) this.#cut(name, isCut ? [AWAY] : [])
  }
  /** It cannot talk with these from now on. */
  #cut(name: string, cut: readonly string[]): void {
    const file = join(this.#folder, `${name}.orders`)
    writeFileSync(`${file}.new`, JSON.stringify({ cut, disk: 'well', clock: 0 }))
    renameSync(`${file}.new`, file) // it is read at any time
  }
  #start(name: string): void {
    const address = (of: string): string => `unix:${join(this.#folder, `${of}.sock`)}`
    const node = { name, cluster: 'cap', listen: address(name), join: NODES.map(address), within: WITHIN }
    const task: CapTask = { node, dataDir: join(this.#folder, name) }
    const preload = new URL(SWITCH)
    preload.searchParams.set('orders', join(this.#folder, `${name}.orders`))
    const child = fork(join(import.meta.dirname, 'cap-node.ts'), [JSON.stringify(task)], {
      execArgv: ['--import', preload.href],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, NODE_COMPILE_CACHE: join(tmpdir(), 'troupe-compiled') },
    })
    this.#processes.set(name, child)
    child.on('message', news => this.#hear(name, news as FromCapNode))
    child.once('exit', () => {
      this.#open.delete(name)
      if (!this.#isOver) this.#start(name)
    })
  }
  #hear(node: string, news: FromCapNode): void {
    if (news.kind === 'open') this.#open.add(node)
    else if (news.kind === 'shows') this.#shown.set(node, news.shown)
    else if (news.at >= this.#began) {
      const { hosting, at, until, id, refused } = news
      this.#calls.push({ node, hosting, at: at - this.#began, until: until - this.#began, id, refused })
    }
  }
  end(): void {
    this.#isOver = true
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }
}
