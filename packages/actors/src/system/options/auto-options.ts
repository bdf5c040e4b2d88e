// Defines and validates `node: 'auto'`, with which nodes find each other through their store.
//
// Invariant: beside `join`, `tls` or `insecure`, all other options keep the meaning that they have without `auto`. So a
// running cluster can move over node by node.
import { describeValue } from '../../core/errors.ts'
import { type AutoSettings, ROUTE_HOST } from '../../core/peers/node-settings.ts'
import type { StoreDescription } from '../../store/description.ts'
import {
  addresses,
  checkReachable,
  invalidNode,
  NODE_CALL,
  type NodeOptions,
  nodeSettings,
  reachOf,
  type SocketsOf,
  type UnresolvedNodeSettings,
} from './node-options.ts'
import { checkFlag } from '../../core/option-checks.ts'

/**
 * A node that finds its cluster through its store (docs/cluster/nodes.md). `node: 'auto'` is short for `{ auto: true }`.
 * It also takes the other `NodeOptions`, except `over`.
 */
export interface AutoNodeOptions extends Omit<NodeOptions, 'name' | 'listen' | 'within' | 'over'> {
  /** The store lists the nodes, holds the key of their links, and decides who goes on after a loss. @default required */
  auto: true
  /** The name of this node. With a `dataDir` it is required, and must be the same at each start. @default a random one */
  name?: string
  /**
   * The addresses on which this node listens. `'tcp://0.0.0.0:4000'` needs no `advertise`.
   * @default any free port at the address from which this process reaches PostgreSQL; with SQLite, a Unix socket
   */
  listen?: string | readonly string[]
  /** How long joining may take, in ms. @default 30,000 */
  within?: number
}

export type AnyNodeOptions = NodeOptions | AutoNodeOptions | 'auto'
/** Node options that have a name, with or without `auto`. */
type NamedNodeOptions = NodeOptions & { readonly auto?: boolean }

/** Long enough to wait out a takeover, and the rows of a cluster that has been lost. */
const JOIN_TIMEOUT_MS = 30_000

/** Fills in the defaults that `auto` brings. Other options pass unchanged. */
export function withAutoDefaults(node: AnyNodeOptions, dataDir: string | undefined): NamedNodeOptions {
  const options = (node === 'auto' ? { auto: true } : node) as Partial<NamedNodeOptions>
  if (typeof options !== 'object' || options === null)
    throw invalidNode(`${describeValue(node)} is neither 'auto' nor an object of options`)
  const { auto = false, name, within = JOIN_TIMEOUT_MS } = options
  checkFlag(NODE_CALL, 'auto', auto)
  if (!auto) return options as NodeOptions
  if (name === undefined && dataDir !== undefined)
    throw invalidNode(
      'a node finds its data in dataDir by its name: give { auto: true, name }, or replace dataDir with store: sqlite(path) or postgres(url)',
    )
  return { ...options, name: name ?? `node-${crypto.randomUUID().slice(0, 8)}`, within }
}

/** Like `nodeSettings`, for options that may have `auto`. Throws InvalidCall. */
export function autoNodeSettings(
  { auto, ...options }: NamedNodeOptions,
  store: StoreDescription | undefined,
  now: number,
  socketsOf: SocketsOf,
): UnresolvedNodeSettings {
  if (!auto) return nodeSettings(options, now, socketsOf)
  if (store === undefined)
    throw invalidNode("'auto' needs the option store: postgres(url), or sqlite(path) on one machine")
  if (options.over !== undefined) throw invalidNode('auto and over exclude each other, as each finds the other nodes')
  if (options.join !== undefined || options.tls !== undefined || options.insecure) {
    const settings = nodeSettings(options, now, socketsOf)
    return { ...settings, auto: besideJoin(settings) }
  }
  if (options.expect !== undefined)
    throw invalidNode('with auto, the store decides who founds the cluster: leave out expect')
  const { listen: givenListen, advertise: givenAdvertise = [], ...rest } = options
  const settings = nodeSettings(rest, now, socketsOf)
  const advertise = addresses('advertise', givenAdvertise, settings.cluster, socketsOf)
  const listen =
    givenListen === undefined
      ? defaultListen(advertise, store, settings.listen)
      : addresses('listen', givenListen, settings.cluster, socketsOf)
  checkReachable([], advertise)
  if (options.paths) {
    if (listen.includes(AT_ROUTE))
      throw invalidNode('with auto, paths: true needs the address of this machine in listen')
    checkReachable(listen, advertise)
  }
  return {
    ...settings,
    listen: [],
    paths: options.paths ? reachOf([...listen, ...settings.listen], advertise, false) : settings.paths,
    auto: { listen: listen.map(withKey), advertise: advertise.map(withKey), usesJoin: false },
  }
}

const AT_ROUTE = `tcp://${ROUTE_HOST}:0`
const isTcp = (address: string): boolean => address.startsWith('tcp:')
const withKey = (address: string): string => address.replace(/^tcp:/, 'psk:')

function defaultListen(
  advertise: readonly string[],
  store: StoreDescription,
  sockets: readonly string[],
): readonly string[] {
  const advertised = advertise.find(isTcp)
  if (advertised === undefined) return store.kind === 'sqlite' ? sockets : [AT_ROUTE]
  return [`tcp://${advertised.includes('[') ? '[::]' : '0.0.0.0'}:${advertised.split(':').at(-1)}`]
}

/** A node that moves over opens a second port on the same host. A Unix socket serves both kinds of peers. */
function besideJoin({ listen, advertise }: UnresolvedNodeSettings): AutoSettings {
  const atAnyPort = (all: readonly string[]): string[] =>
    all.filter(isTcp).map(address => withKey(address).replace(/\d+$/, '0'))
  if (!listen.some(isTcp)) return { listen: [], advertise: advertise.length > 0 ? advertise : listen, usesJoin: true }
  return { listen: atAnyPort(listen), advertise: atAnyPort(advertise), usesJoin: true }
}
