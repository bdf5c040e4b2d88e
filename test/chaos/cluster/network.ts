// The network of `pnpm chaos cluster`: a bridge, and a network namespace with an address of its own for each node.
//
// Invariants:
// - The bridge is in a namespace too, so the machine's network never changes, and nothing outlives the run.
// - A cut drops packets in silence. No address is used twice.
import { execFileSync, spawnSync } from 'node:child_process'

/** The database has another address than the clients, so that a node can lose one and keep the other. */
export const DATABASE_HOST = '10.58.0.2'
const CLIENT_HOST = '10.58.0.1'
/** No interface has this hardware address. */
const NOWHERE = '02:00:00:00:00:01'
const MARKER = 'CHAOS_HAS_NETWORK'

const ip = (command: string): void => void execFileSync('ip', command.split(' '))

/** Runs this command again in a new network namespace, and exits with its status. There, it creates the bridge. */
export function enterNetwork(): void {
  if (process.env[MARKER] === undefined) {
    const asUser = process.getuid?.() === 0 ? [] : ['--user', '--map-current-user', '--keep-caps']
    const env = { ...process.env, [MARKER]: '1', PATH: `${process.env['PATH']}:/usr/sbin` }
    process.on('SIGINT', () => {}) // the child gets it too, and prints what it has found
    const { status, error } = spawnSync('unshare', [...asUser, '--net', ...process.argv], { env, stdio: 'inherit' })
    if (error) console.error('chaos cluster needs Linux, with the programs unshare, nsenter, mount and ip')
    process.exit(status ?? 1)
  }
  ip('link set lo up')
  // A bridge without a hardware address of its own changes it as ports come and go.
  ip('link add switch address 02:00:00:00:00:02 up type bridge')
  for (const host of [CLIENT_HOST, DATABASE_HOST]) ip(`address add ${host}/16 dev switch`)
}

/** The connection of one process's namespace to the bridge. */
export class Port {
  readonly host: string
  readonly #pid: number
  readonly #dropped = new Set<string>()

  constructor(pid: number, number: number) {
    this.#pid = pid
    this.host = `10.58.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`
    ip(`link add port${number} master switch up type veth peer name eth0 netns ${pid}`)
    this.#inside(['link set lo up', `address add ${this.host}/16 dev eth0`, 'link set eth0 up'])
  }

  /** Drops all that the process sends to these hosts. */
  drop(hosts: readonly string[]): void {
    for (const host of hosts) this.#dropped.add(host)
    this.#inside(hosts.map(host => `neighbor replace ${host} lladdr ${NOWHERE} dev eth0`))
  }
  heal(): void {
    this.#inside(Array.from(this.#dropped, host => `neighbor delete ${host} dev eth0`))
    this.#dropped.clear()
  }
  /** No peer learns of the process's end after this, as when its machine loses power. */
  unplug(): void {
    this.#inside(['link set eth0 down'])
  }

  #inside(commands: readonly string[]): void {
    const args = ['--target', String(this.#pid), '--net', 'ip', '-batch', '-']
    const { status, stderr } = spawnSync('nsenter', args, { input: `${commands.join('\n')}\n`, encoding: 'utf8' })
    const hasEnded = /cannot open \/proc/.test(stderr) // an expelled node ends by itself
    if (status !== 0 && !hasEnded) throw new Error(`ip ${commands.join('; ')}: ${stderr}`)
  }
}
