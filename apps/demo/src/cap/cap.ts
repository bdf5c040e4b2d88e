// `pnpm demo cap [--svg FILE]`: runs three processes, and cuts one off from the others for a while. Each calls one
// behavior under two hostings, one consistent and one available. At the end, the guarantees of both are checked.
//
// Invariants:
// - The sockets are real. faults/isolation.ts holds back their traffic during the partition.
// - A process that the others have declared down is restarted with its data.
// - No child outlives this process.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CapTask, FromCapNode } from './cap-node.ts'
import { UsageError } from '../command-line.ts'
import { ISOLATABLE } from '../faults/isolation.ts'
import { type RecordedCall, HOSTINGS, renderText, renderSvg, type Recording, findViolations } from './time-line.ts'

const NODES = ['a', 'b', 'c']
const ISOLATED_NODE = 'c'
/** How long the nodes run before the partition. */
const BEFORE_CUT_MS = 3_000
/** The minimum duration of the partition. */
const MIN_CUT_MS = 8_000
/** How long the nodes run after the partition has healed. */
const AFTER_CUT_MS = 4_000
/** The isolated node must complete more calls than this before the partition heals. */
const MIN_ISOLATED_CALLS = 10
/** Each node must have this many consecutive calls answered before the measurement starts. */
const WARM_UP_CALLS = 10
/** How long to wait for the processes to be ready. */
const READY_TIMEOUT_MS = 120_000

/** Runs the command, and returns its exit code. */
export async function cap(args: readonly string[]): Promise<number> {
  const file = args[0] === '--svg' ? args[1] : undefined
  if (args.length !== (file === undefined ? 0 : 2)) throw new UsageError('usage: pnpm demo cap [--svg FILE]')
  const cluster = new Cluster()
  try {
    process.stdout.write('Three processes begin …\n')
    const recording = await cluster.run()
    if (file !== undefined) writeFileSync(file, renderSvg(recording))
    const violations = findViolations(recording)
    const verdict =
      violations.length === 0
        ? 'Each hosting has kept its promise: nothing that was answered is lost.'
        : violations.join('\n')
    process.stdout.write(`${renderText(recording)}${verdict}\n`)
    return violations.length === 0 ? 0 : 1
  } finally {
    cluster.end()
  }
}

class Cluster {
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-cap-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #calls: RecordedCall[] = []
  readonly #open = new Set<string>()
  readonly #shown = new Map<string, Extract<FromCapNode, { kind: 'shows' }>['shown']>()
  #startedAt = 0
  #isOver = false

  async run(): Promise<Recording> {
    for (const name of NODES) this.#start(name)
    await this.#until(() => this.#open.size === NODES.length && this.#isSteady)
    this.#startedAt = Date.now()
    this.#calls.length = 0
    await sleep(BEFORE_CUT_MS)
    const from = this.#now
    this.#split(true)
    await sleep(MIN_CUT_MS)
    // on a busy machine, the isolated node takes a while to detect the partition
    const isAlone = ({ node, hosting, at }: RecordedCall): boolean =>
      node === ISOLATED_NODE && hosting === 'available' && at > from
    await this.#until(() => this.#calls.filter(isAlone).length > MIN_ISOLATED_CALLS)
    const to = this.#now
    this.#split(false)
    await sleep(AFTER_CUT_MS)
    // wait for the isolated node's restart after it was declared down, so that it does not happen during the comparison
    await this.#until(() => this.#open.size === NODES.length && this.#isSteady)
    await sleep(AFTER_CUT_MS / 2)
    for (const child of this.#processes.values()) child.send('show')
    await this.#until(() => this.#shown.size === NODES.length)
    const shown = HOSTINGS.map(hosting => [
      hosting,
      Object.fromEntries([...this.#shown].map(([name, all]) => [name, all[hosting]])),
    ])
    return {
      nodes: NODES,
      calls: this.#calls,
      cut: { node: ISOLATED_NODE, from, to },
      shown: Object.fromEntries(shown) as Recording['shown'],
    }
  }
  /** True if every node's latest calls to both the consistent and the available actor were answered. */
  get #isSteady(): boolean {
    return NODES.every(node =>
      HOSTINGS.every(hosting => {
        const last = this.#calls.filter(call => call.node === node && call.hosting === hosting).slice(-WARM_UP_CALLS)
        return last.length === WARM_UP_CALLS && last.every(({ refused }) => refused === undefined)
      }),
    )
  }
  get #now(): number {
    return Date.now() - this.#startedAt
  }
  async #until(condition: () => boolean): Promise<void> {
    for (const until = Date.now() + READY_TIMEOUT_MS; !condition(); await sleep(50))
      if (Date.now() > until) throw new Error(`the nodes were not ready within ${READY_TIMEOUT_MS / 1_000} s`)
  }
  #split(isCut: boolean): void {
    this.#processes.get(ISOLATED_NODE)!.send(isCut ? 'cut' : 'heal')
  }
  #start(name: string): void {
    const address = (of: string): string => `unix:${join(this.#folder, `${of}.sock`)}`
    const node = { name, cluster: 'cap', listen: address(name), join: NODES.map(address), within: READY_TIMEOUT_MS }
    const task: CapTask = { node, dataDir: join(this.#folder, name) }
    const child = fork(join(import.meta.dirname, 'cap-node.ts'), [JSON.stringify(task)], {
      execArgv: ISOLATABLE,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, NODE_COMPILE_CACHE: join(tmpdir(), 'troupe-compiled') },
    })
    this.#processes.set(name, child)
    child.on('message', message => this.#onMessage(name, message as FromCapNode))
    child.once('exit', () => {
      this.#open.delete(name)
      if (!this.#isOver) this.#start(name)
    })
  }
  #onMessage(node: string, message: FromCapNode): void {
    if (message.kind === 'open') this.#open.add(node)
    else if (message.kind === 'shows') this.#shown.set(node, message.shown)
    else if (message.at >= this.#startedAt) {
      const { hosting, at, until, id, refused } = message
      this.#calls.push({ node, hosting, at: at - this.#startedAt, until: until - this.#startedAt, id, refused })
    }
  }
  end(): void {
    this.#isOver = true
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }
}
