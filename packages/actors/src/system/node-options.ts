// What makes a system a node of a cluster: its options, checked.
//
// Invariants: what is missing has its default here; a TCP address is refused without certificates, unless `insecure`
// was written and the address is this machine's own.
import { checkParts } from '../core/behaviors/definition.ts'
import { InvalidCall, inWords } from '../core/errors.ts'
import { isNodeName } from '../core/links/handshake-messages.ts'
import type { CertificateSource, NodeSettings, NodeTransport, Reach } from '../core/peers/node-settings.ts'

/** How this process joins a cluster: `createSystem({ node })`. docs/nodes.md explains each step. */
export interface NodeOptions {
  /**
   * The name of this node: 1 to 64 letters, digits, `_`, `.` and `-`. No other node of the cluster may have it.
   * @default required
   */
  name: string
  /** The name of the cluster. Nodes of other clusters are refused. @default `'troupe'` */
  cluster?: string
  /**
   * Where this node listens: `'unix:/path'`, `'tcp://host:port'`, or several. With `over`, only threads that talk much
   * listen there.
   * @default a Unix socket named after the node, which only processes of the same user can reach
   */
  listen?: string | readonly string[]
  /**
   * The address at which other nodes reach this one, if it differs from `listen`: in a container, behind NAT, or with
   * `listen: 'tcp://0.0.0.0:4000'`.
   * @default `listen`
   */
  advertise?: string | readonly string[]
  /**
   * Addresses of nodes that are in the cluster, or will be. A node on the same machine with the default `listen` can be
   * given by its name. A host name stands for all its IP addresses.
   * @default none: this node starts a cluster
   */
  join?: readonly string[]
  /**
   * This node founds a cluster only while it is in touch with so many nodes, itself included. Give all nodes a number
   * above half of them: then no two clusters are founded apart. Joining a cluster that runs needs no such number.
   * @default 1
   */
  expect?: number
  /** A string that all nodes of the cluster know, of 16 characters or more. @default none */
  secret?: string
  /**
   * For TCP: `{ key, cert, ca, serverName? }`, as PEM strings or paths of files, or a function that returns them. Both
   * sides of a connection must show a certificate that `ca` has signed. Files are read again every 5 s, a function is
   * called once a minute. New connections use renewed certificates; open ones continue.
   * @default none: TCP is refused
   */
  tls?: CertificateSource
  /** Allows TCP without TLS. It works only on addresses of this machine, and with a `secret`. @default `false` */
  insecure?: boolean
  /**
   * A thread that often sends to a thread of another node gets a connection of its own for that. An ask then wakes two
   * threads instead of six. `true` allows this between machines, too: each thread then opens a TCP port. `false` forbids
   * it.
   * @default on one machine only; `true` with `over` and `listen`
   */
  paths?: boolean
  /**
   * Carries the cluster over a server instead of sockets between the nodes: `nats({ servers })` from
   * `@troupe/actors/nats`. The nodes then find each other without `join`, and `secret`, `tls` and `insecure` cannot be
   * used. `listen` opens a shorter way beside the server.
   * @default none
   */
  over?: NodeTransport
  /**
   * What this node may fail together with, such as a rack or a building. The replicas of a group are spread over as
   * many zones as possible.
   * @default none
   */
  zone?: string
  /**
   * How long joining may take, in ms. After that, `createSystem` rejects with NodeRefused, which says why.
   * @default 10,000
   */
  within?: number
  /**
   * Recovers a cluster that has lost a majority of its disks for good. The node named `from` starts a new cluster from its
   * `dataDir`, and the others join it with empty folders. Acknowledged changes may be lost: read docs/recovery.md first.
   * It happens once for each `id`, and other nodes ignore it.
   * @default none
   */
  recover?: { readonly from: string; readonly id: string }
}

/** Settings whose certificates have not been read yet. */
export type NodeWishes = Omit<NodeSettings, 'tls'> & { readonly tls: CertificateSource | undefined }

/** The address of a node's own socket on this machine. */
export type SocketsOf = (cluster: string, name: string) => readonly string[]

const PARTS = [
  'name',
  'cluster',
  'listen',
  'advertise',
  'join',
  'expect',
  'secret',
  'tls',
  'insecure',
  'paths',
  'over',
  'zone',
  'within',
  'recover',
] satisfies (keyof NodeOptions)[]
const LONGEST_ZONE = 64
const MAX_NODES = 1_024
const ADDRESS = /^(unix:.|tcp:\/\/[^/]+:\d{1,5}$)/
/** All addresses of a machine: good to listen at, but nobody can call it there. */
const ANYWHERE = /^tcp:\/\/(0(\.0)*|\[[0:]+\]):/
const LOOPBACK = /^tcp:\/\/(localhost|127(\.\d+){3}|\[::1\])(:|$)/

/**
 * Throws InvalidCall. `now`: ms since 1970; `socketsOf`: where a node of this user listens, if nothing else is said.
 */
export function nodeSettings(options: NodeOptions, now: number, socketsOf: SocketsOf): NodeWishes {
  checkParts('createSystem: node', options, PARTS)
  const { name, cluster = 'troupe', secret, tls, insecure = false, zone = '', expect = 1 } = options
  for (const [what, value] of Object.entries({ name, cluster })) {
    if (typeof value === 'string' && isNodeName(value)) continue
    throw new InvalidCall(
      `createSystem: node: ${what} is ${inWords(value)}; it must have 1 to 64 letters, digits, _, . and -`,
    )
  }
  const over = carrierOf(options)
  const { paths } = options
  const listen = addresses('listen', options.listen ?? name, cluster, socketsOf)
  const advertise = addresses('advertise', options.advertise ?? [], cluster, socketsOf)
  const seeds = addresses('join', options.join ?? [], cluster, socketsOf)
  if (secret !== undefined && (typeof secret !== 'string' || secret.length < 16)) {
    throw new InvalidCall(`createSystem: node: secret must have at least 16 characters, the same on all nodes`)
  }
  if (tls === undefined && over === undefined) {
    for (const address of [...listen, ...advertise, ...seeds]) checkSafe(address, insecure, secret !== undefined)
  }
  checkReachable(listen, advertise)
  if (!Number.isInteger(expect) || expect < 1 || expect > MAX_NODES)
    throw new InvalidCall(
      `createSystem: node: expect is ${inWords(expect)}; it must be an integer from 1 to ${MAX_NODES}`,
    )
  if (paths !== undefined && typeof paths !== 'boolean')
    throw new InvalidCall(`createSystem: node: paths is ${inWords(paths)}; it must be true or false`)
  if (typeof zone !== 'string' || zone.length > LONGEST_ZONE)
    throw new InvalidCall(
      `createSystem: node: zone is ${inWords(zone)}; it must be a string of at most ${LONGEST_ZONE} characters`,
    )
  // threads open no port that nobody has asked for
  const ways = (paths ?? over !== undefined) ? listen : listen.filter(address => address.startsWith('unix:'))
  const reach =
    paths === false ? undefined : reachOf([...ways, ...socketsOf(cluster, name)], advertise, over !== undefined)
  const own = over ? { listen: [], advertise: [] } : { listen, advertise }
  return {
    name,
    incarnation: now,
    cluster,
    ...own,
    join: seeds,
    expect,
    secret,
    tls,
    insecure,
    paths: reach,
    over,
    zone,
  }
}

/** Where its threads listen. A node that listens for TCP itself has its port, so the system chooses those of threads. */
function reachOf(listen: readonly string[], advertise: readonly string[], isOver: boolean): Reach {
  const tcp = (list: readonly string[]) =>
    list.map(one => /^tcp:\/\/(.+):(\d+)$/.exec(one)).find(found => found !== null)
  const [, host, port] = tcp(listen) ?? []
  const [, told = host] = tcp(advertise) ?? []
  return {
    socket: listen.find(address => address.startsWith('unix:'))!.slice('unix:'.length),
    tcp: host === undefined ? undefined : { host, port: isOver ? Number(port) : 0, told: told! },
  }
}

/** What the server in between does by itself, and what to say instead. */
const NOT_OVER = {
  join: 'finds the other nodes',
  secret: 'says who may come in',
  tls: 'encrypts (nats: servers, tls)',
  insecure: 'encrypts (nats: servers, tls)',
} satisfies Partial<Record<keyof NodeOptions, string>>

function carrierOf(options: NodeOptions): NodeTransport | undefined {
  const { over } = options
  if (over === undefined) return undefined
  if (typeof over !== 'object' || over === null || typeof over.module !== 'string') {
    throw new InvalidCall(
      `createSystem: node: over is ${inWords(over)}; pass nats({ servers }) from @troupe/actors/nats`,
    )
  }
  for (const [part, does] of Object.entries(NOT_OVER)) {
    if (options[part as keyof typeof NOT_OVER] === undefined) continue
    throw new InvalidCall(
      `createSystem: node: over and ${part} exclude each other, as the server ${does}: leave out ${part}`,
    )
  }
  if (options.listen === undefined && options.advertise !== undefined)
    throw new InvalidCall(`createSystem: node: over and advertise need listen: give listen, or leave out advertise`)
  if (options.listen !== undefined && options.paths === false)
    throw new InvalidCall(
      `createSystem: node: with over, listen is for connections of threads, which paths: false forbids: leave out one of them`,
    )
  return over
}

function addresses(part: string, given: unknown, cluster: string, socketsOf: SocketsOf): string[] {
  const list = typeof given === 'string' ? [given] : given
  if (!Array.isArray(list) || !list.every(one => typeof one === 'string')) {
    throw new InvalidCall(
      `createSystem: node: ${part} is ${inWords(given)}; pass 'unix:/path', 'tcp://host:port', or several`,
    )
  }
  const wrong = list.find(one => !isNodeName(one) && !ADDRESS.test(one))
  if (wrong !== undefined) {
    throw new InvalidCall(
      `createSystem: node: ${part} has ${inWords(wrong)}, which is not an address: write 'unix:/path', 'tcp://host:port', or the name of a node on this machine`,
    )
  }
  return list.flatMap(one => (isNodeName(one) ? socketsOf(cluster, one) : one))
}

/** What others are told must be an address at which they can call this machine. */
function checkReachable(listen: readonly string[], advertise: readonly string[]): void {
  const [what, told] = advertise.length > 0 ? ['advertise', advertise] : ['listen', listen]
  const nowhere = told.find(address => ANYWHERE.test(address))
  if (nowhere === undefined) return
  const port = nowhere.slice(nowhere.lastIndexOf(':'))
  throw new InvalidCall(
    `createSystem: node: ${what} is ${nowhere}, to which other nodes cannot connect: set advertise to the name or address of this machine in the network, such as 'tcp://db1.example${port}'`,
  )
}

/** Without TLS, whoever can reach an address of TCP can connect to it: on one machine these are all its users. */
function checkSafe(address: string, insecure: boolean, hasSecret: boolean): void {
  if (!address.startsWith('tcp:') || (insecure && hasSecret && LOOPBACK.test(address))) return
  let why = 'give tls: { key, cert, ca }; for tests on one machine there is insecure: true'
  if (insecure) why = 'insecure: true needs a secret, too'
  if (insecure && hasSecret)
    why = `insecure: true works only for addresses of this machine (127.0.0.1, localhost, [::1])`
  throw new InvalidCall(`createSystem: node: ${address} would be open to everybody who can reach it: ${why}`)
}
