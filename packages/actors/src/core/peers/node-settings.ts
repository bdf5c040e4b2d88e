// A node of a cluster, as data: what others know of it, what it was told to be, what its hub
// (runtime/hub/hub-worker.ts) is told, and what it tells.
//
// Invariant: all of this is plain, as it goes between threads.

export type NodeState = 'joining' | 'up' | 'suspect' | 'leaving' | 'left' | 'down'

/** A node, as its members know it. Plain data. */
export interface NodeInfo {
  /** `name~incarnation` */
  readonly id: string
  readonly state: NodeState
  /** Its threads that take actors, and how many each has. */
  readonly threads: readonly (readonly [thread: number, actors: number])[]
  /** The behaviors that it knows: `name@version`. */
  readonly behaviors: readonly string[]
  /** What it may fail together with; empty where it does not say. */
  readonly zone?: string
  /** What its release can do (release.ts); 0 while this node has not been connected with it. */
  readonly release: number
  /** Whether its main thread is blocked, as its hub last reported. */
  readonly computes?: boolean
}

/** PEM texts: a node's key, its certificate, and the authority whose certificates it takes from others. */
export interface Certificates {
  readonly key: string | Buffer
  readonly cert: string | Buffer
  readonly ca: string | Buffer
  /** The name that the certificates of all nodes have, if they do not have the hosts' names. */
  readonly serverName?: string | undefined
}

/** The texts may also be paths of files with them. */
export type CertificateSource = Certificates | (() => Certificates | Promise<Certificates>)

/** Carries a cluster over a server, in place of sockets between the nodes: what `nats()` returns, for `node.over`. */
export interface NodeTransport {
  /** URL of the module that does it, which the hub's thread loads. */
  readonly module: string
  /** Plain data for that module. */
  readonly options: unknown
}

/** Where the threads of a node can be reached by those of others (runtime/paths). */
export interface Reach {
  /** What the paths of their Unix sockets begin with. */
  readonly socket: string
  /** Undefined: by processes of this machine alone. */
  readonly tcp: TcpReach | undefined
}
export interface TcpReach {
  readonly host: string
  /** That of the first thread, which the others follow; 0: any. */
  readonly port: number
  /** The host that others are told. */
  readonly told: string
}

export interface NodeSettings {
  readonly name: string
  /** ms since 1970. */
  readonly incarnation: number
  readonly cluster: string
  readonly listen: readonly string[]
  /** What others are told of where it listens; empty: `listen`, with the ports that it was given. */
  readonly advertise: readonly string[]
  readonly join: readonly string[]
  /** How many nodes must be in touch before this one founds a cluster, itself included. */
  readonly expect: number
  readonly secret: string | undefined
  readonly tls: Certificates | undefined
  readonly insecure: boolean
  /** For connections of their own of threads that talk; undefined: they have none. */
  readonly paths: Reach | undefined
  /** Undefined: sockets. */
  readonly over: NodeTransport | undefined
  /** Empty where nothing is said. */
  readonly zone: string
  /** Which recovery its data descends from (core/links/lineage.ts). Left out: it has no data. */
  readonly lineage?: number
  /** The cluster was recovered from this node's disk: it founds one, whoever else is there or missing. */
  readonly foundsAlone?: true
}

/** What waits for another node, or is on its way, and is not confirmed by it. */
export type Unconfirmed = readonly [id: string, bytes: number]

/** To the hub. */
export type HubOrder =
  | { readonly kind: 'behaviors'; readonly behaviors: readonly string[] }
  | { readonly kind: 'leave' }
  /** `said` tells when others have received all that this node has sent, and another one has its vote. */
  | { readonly kind: 'say' }
  /** `unconfirmed` tells it. */
  | { readonly kind: 'measure' }
  | { readonly kind: 'left' }
  /** For new connections. */
  | { readonly kind: 'certificates'; readonly tls: Certificates }
  | { readonly kind: 'close' }
/** From it. */
export type HubNews =
  | { readonly kind: 'open'; readonly addresses: readonly string[] }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'turnedAway'; readonly message: string }
  | { readonly kind: 'linkFailed'; readonly id: string; readonly message: string }
  /** For `process.emitWarning` on the main thread, where the program listens. */
  | { readonly kind: 'warning'; readonly name: string; readonly message: string }
  | { readonly kind: 'said' }
  | { readonly kind: 'unconfirmed'; readonly links: readonly Unconfirmed[] }
  | MemberNews

/** What the process that has the hub is told. */
export type MemberNews =
  | {
      readonly kind: 'changed'
      readonly id: string
      readonly from: string | undefined
      readonly to: string
      readonly why: string
      readonly self: boolean
      readonly info: NodeInfo
    }
  | { readonly kind: 'majority'; readonly heard: number; readonly of: number }
  | { readonly kind: 'minority'; readonly heard: number; readonly of: number; readonly why: string }
  | {
      readonly kind: 'expelled'
      readonly by: string
      readonly why: string
      /** The addresses of the other members, as far as it knows them. */
      readonly others?: readonly string[]
    }
  | { readonly kind: 'refused'; readonly why: string }
  /** It is no member yet, and what stands in the way is another thing than before. */
  | { readonly kind: 'waits'; readonly why: string }
