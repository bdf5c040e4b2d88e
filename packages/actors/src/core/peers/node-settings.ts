// The data types that describe a cluster node: its published info, its settings, and the messages to and from its hub
// (runtime/hub/hub-worker.ts).
//
// Invariant: all of these are plain data, because they cross threads.

/** The state of a node in its cluster. */
export type NodeState = 'joining' | 'up' | 'suspect' | 'leaving' | 'left' | 'down'

/** A node, as the other members know it. Plain data. */
export interface NodeInfo {
  /** The node's id: `name~incarnation`. */
  readonly id: string
  readonly state: NodeState
  /** The node's threads that host actors, each with its number of actors. */
  readonly threads: readonly (readonly [thread: number, actors: number])[]
  /** The behaviors that the node has defined, each as `name@version`. */
  readonly behaviors: readonly string[]
  /** The node's failure zone; empty if it has none. */
  readonly zone?: string
  /** The node's protocol release (release.ts); 0 until this node has been connected to it. */
  readonly release: number
  /** True if the node's main thread is blocked, as its networking thread last reported. */
  readonly computes?: boolean
  /** Set if the node only calls actors. */
  readonly hosts?: false
}

/** PEM texts: a node's key, its certificate, and the certificate authority that it trusts for other nodes. */
export interface Certificates {
  readonly key: string | Buffer
  readonly cert: string | Buffer
  readonly ca: string | Buffer
  /** The name that the certificates of all nodes have, if they do not have the hosts' names. */
  readonly serverName?: string | undefined
}

/** Certificates, or a function that returns them. Each PEM text may also be the path of a file. */
export type CertificateSource = Certificates | (() => Certificates | Promise<Certificates>)

/** Carries a cluster over a server, in place of sockets between the nodes: what `nats()` returns, for `node.over`. */
export interface NodeTransport {
  /** The URL of the module that implements the transport. The node's networking thread loads it. */
  readonly module: string
  /** The options for the transport's module, as plain data. */
  readonly options: unknown
}

/** The addresses at which threads of other nodes can connect directly to this node's threads (runtime/paths). */
export interface Reach {
  /** The common prefix of the threads' Unix socket paths. */
  readonly socket: string
  /** Undefined if only processes on this machine can connect. */
  readonly tcp: TcpReach | undefined
}
export interface TcpReach {
  readonly host: string
  /** The port of the first thread; the other threads use the following ones. 0: any free port. */
  readonly port: number
  /** The host that is advertised to other nodes. */
  readonly advertisedHost: string
}

/** In an address, this stands for the host from which the process reaches its database. */
export const ROUTE_HOST = '<route>'

/** How a node with `auto` is reached by the nodes that find it in the store. */
export interface AutoSettings {
  readonly listen: readonly string[]
  readonly advertise: readonly string[]
  /** True if the node also works with nodes that have only a join list. */
  readonly usesJoin: boolean
}

export interface NodeSettings {
  readonly name: string
  /** When the system was created, in ms since 1970. */
  readonly incarnation: number
  readonly cluster: string
  readonly listen: readonly string[]
  /** The addresses that are advertised to other nodes. If empty, `listen` is used, with the ports actually assigned. */
  readonly advertise: readonly string[]
  readonly join: readonly string[]
  /** How many nodes must be in contact before this one founds a cluster, itself included. */
  readonly expect: number
  /** How many nodes the cluster may have once all have started, going by `join` and `expect`. */
  readonly plannedNodes?: number
  readonly secret: string | undefined
  readonly tls: Certificates | undefined
  readonly insecure: boolean
  /** Where threads listen for direct connections; undefined if those are disabled. */
  readonly paths: Reach | undefined
  /** The transport that replaces sockets, if any. */
  readonly over: NodeTransport | undefined
  readonly auto?: AutoSettings | undefined
  /** The node's failure zone; empty if it has none. */
  readonly zone: string
  /** Set if the node only calls actors. */
  readonly hosts?: false
  /**
   * Identifies the last recovery of the cluster from one disk that this node's data includes, so that nodes with
   * diverged data do not join each other (runtime/links/lineage.ts). Omitted if the node has no data.
   */
  readonly lineage?: number
  /**
   * Set if the cluster was recovered from this node's disk. The node then founds a cluster regardless of other nodes.
   */
  readonly foundsAlone?: true
  /** Set if this is the temporary node as which an expelled process hands over its data (cluster/last-handoff.ts). */
  readonly isLastHandoff?: true
}
/** Why such a temporary node has left. Other nodes recognize it by this, so the text is fixed. */
export const AFTER_LAST_HANDOFF = 'it was expelled, and came back only to hand over its changes'

/** A node's id, and the number of bytes queued or in flight to that node that it has not acknowledged. */
export type Unconfirmed = readonly [id: string, bytes: number]

/** A command from the main thread to the hub (the node's networking thread). */
export type HubCommand =
  | { readonly kind: 'behaviors'; readonly behaviors: readonly string[] }
  | { readonly kind: 'leave' }
  /**
   * Asks the node's networking thread to flush before a leave. It answers `said` once peers have received everything
   * sent, and another member has taken over this node's vote.
   */
  | { readonly kind: 'say' }
  /** Asks the networking thread for the unacknowledged bytes sent to each node. It answers `unconfirmed`. */
  | { readonly kind: 'measure' }
  | { readonly kind: 'left' }
  /** Replaces the certificates for new connections. */
  | { readonly kind: 'certificates'; readonly tls: Certificates }
  | { readonly kind: 'close' }
/** A notification from the hub (the node's networking thread) to the main thread. */
export type HubNotification =
  | { readonly kind: 'open'; readonly addresses: readonly string[] }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'turnedAway'; readonly message: string }
  | { readonly kind: 'linkFailed'; readonly id: string; readonly message: string }
  /** A warning to emit on the main thread, where the application listens for it. */
  | { readonly kind: 'warning'; readonly name: string; readonly message: string }
  | { readonly kind: 'clocksDiffer'; readonly text: string }
  | { readonly kind: 'said' }
  | { readonly kind: 'unconfirmed'; readonly links: readonly Unconfirmed[] }
  | MemberNotification

/** A notification about cluster membership, from the node's networking thread to its process. */
export type MemberNotification =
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
      /** The known addresses of the other members. */
      readonly others?: readonly string[]
    }
  | { readonly kind: 'refused'; readonly why: string }
  /** The store has not confirmed this node's membership for some seconds; or it has done so again. */
  | { readonly kind: 'unconfirmedByStore'; readonly why: string }
  | { readonly kind: 'confirmedByStore' }
  /** This node is still joining, and the reason for the wait has changed. */
  | { readonly kind: 'waits'; readonly why: string }

/** True if `name` is a valid name for a node or a cluster. */
export const isNodeName = (name: string): boolean => /^[A-Za-z0-9_.-]{1,64}$/.test(name)
