// The addresses behind the host names in `join`. One name may stand for all nodes, as a headless Service of Kubernetes
// does. A node that tried only the first address could find itself there, and found a second cluster.
//
// Invariants: a name with several addresses becomes one seed for each, and certificates are still checked against the
// name. A lookup that fails or hangs changes nothing: the name keeps its last addresses, or is dialed as it is written.
import dns from 'node:dns'
import { isIP } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { pinned } from '../net/tcp.ts'

const LOOKUP_TIMEOUT_MS = 2_000
/** A node tries at most this many addresses of one name. */
const MAX_ADDRESSES = 32

/** Resolves a host name to all its IP addresses. */
export type Resolve = (host: string) => Promise<readonly string[]>
/** Resolves a host name with the operating system's resolver, as `net.connect` does. */
const resolveBySystem: Resolve = host =>
  new Promise((resolve, reject) => {
    dns.lookup(host, { all: true }, (error, all) =>
      error ? reject(error) : resolve(all.map(({ address }) => address)),
    )
  })

interface Name {
  readonly host: string
  ips: readonly string[]
  /** True if the host name has resolved to several IPs, at once or over time. Each IP is then a seed of its own. */
  isShared: boolean
  /** The lookup in progress, if any. It occupies a thread of the process's pool, so no second one starts. */
  pending: Promise<void> | undefined
}

export class SeedAddresses {
  readonly #join: readonly string[]
  readonly #resolve: Resolve
  readonly #names = new Map<string, Name>()

  /** `ownAddresses`: the addresses that this node advertises. Seeds that equal one of them are not looked up. */
  constructor(join: readonly string[], ownAddresses: readonly string[], resolve: Resolve = resolveBySystem) {
    this.#join = join
    this.#resolve = resolve
    for (const address of join) {
      const host = /^tcp:\/\/([\w.-]+):\d+$/.exec(address)?.[1]
      if (host === undefined || isIP(host) !== 0 || ownAddresses.includes(address)) continue
      this.#names.set(address, { host, ips: [], isShared: false, pending: undefined })
    }
  }

  get hasNames(): boolean {
    return this.#names.size > 0
  }
  /** Looks up all names again, and returns the addresses to join at. Never rejects. */
  async resolve(): Promise<string[]> {
    const lookups = [...this.#names.values()].map(name => (name.pending ??= this.#refresh(name)))
    if (this.hasNames) await Promise.race([Promise.all(lookups), sleep(LOOKUP_TIMEOUT_MS, undefined, { ref: false })])
    return this.#join.flatMap(address => {
      const name = this.#names.get(address)
      return name?.isShared ? name.ips.map(ip => pinned(address, ip)) : [address]
    })
  }

  async #refresh(name: Name): Promise<void> {
    const found = new Set(await this.#resolve(name.host).catch(() => []))
    name.pending = undefined
    if (found.size === 0) return
    name.isShared ||= new Set([...name.ips, ...found]).size > 1
    // Sort, so that all nodes choose the same addresses and meet there.
    name.ips = [...found].toSorted().slice(0, MAX_ADDRESSES)
  }
}
