// Opens this node's connections to a NATS server, and monitors them.
//
// The client would take minutes to notice a stalled server, so it is pinged continuously. Gaps are reported, because a
// node that could receive nothing has learned nothing about the other nodes.
//
// Invariants:
// - After the first successful login, the client never gives up, whatever a server answers.
// - Connecting waits for an unreachable server, so nodes may start before their server does.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as client from '@nats-io/transport-node'
import type { NatsConnection, NodeConnectionOptions } from '@nats-io/transport-node'
import type { NodeIdentity } from '../runtime/links/errors.ts'
import type { LocalNode as PlatformNode } from '../core/platform.ts'
import { whyUnreadable } from '../core/secret-files.ts'
import { decodeLogin } from './login.ts'
import type { NatsSettings } from './options.ts'
import { token } from './subjects.ts'

/** The delay between attempts to make the first connection. */
const CONNECT_RETRY_DELAY_MS = 250
/** The delay, and the jitter, before reconnecting after a lost connection. */
const RECONNECT_DELAY_MS = 50
/** How long a server may take to answer a new connection. */
const CONNECT_TIMEOUT_MS = 3_000
/**
 * The interval between pings to the NATS server. After twice this long without contact, the node counts as cut off, and
 * does not blame other nodes for their silence.
 */
const PING_INTERVAL_MS = 200
/** The longest wait for the reply to a ping, after which the client reconnects. */
const MAX_PING_TIMEOUT_MS = 5_000
/**
 * The initial ping timeout if there are several servers: short enough to switch servers before other nodes declare this
 * one lost. It doubles after each reconnect, because the machine may just be busy.
 */
const FAILOVER_PING_TIMEOUT_MS = 300
/** The extra wait after a ping has timed out, in which a thread that was busy can read the reply. */
const PING_GRACE_MS = 50

type Client = typeof client

/** Converts the platform's description of this node into its cluster, name and incarnation. */
export function identityOf({ id, cluster }: PlatformNode): NodeIdentity {
  const [name, incarnation] = id.split('~') as [string, string]
  return { cluster: cluster!, name, incarnation: parseInt(incarnation, 36) }
}

/** Thrown when NATS cannot be used until an operator changes something. The message says what. */
export class Unusable extends Error {}

/** Loads an optional package. Throws Unusable, naming `feature`, if it is not installed. */
export async function importOptional<T>(feature: string, name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load()
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw cause
    throw new Unusable(`${feature} needs the package ${name}: run npm install ${name}`, { cause })
  }
}

/**
 * Connects to a server. Rejects if the credentials are refused. After any other failure it passes the reason to
 * `onWait`, which may throw to end the wait, and retries.
 */
export async function connectTo(
  settings: NatsSettings,
  self: NodeIdentity,
  onWait: (why: string) => void,
): Promise<NatsConnection> {
  const client = await importOptional('nats()', '@nats-io/transport-node', () => import('@nats-io/transport-node'))
  const options = optionsFor(client, settings, self)
  const at = settings.servers.join(', ')
  for (;;) {
    try {
      // the client's error would quote a key that was passed in place of its path
      for (const [name, path] of Object.entries(settings.tls ?? {})) readSecretFile(`tls.${name}`, path)
      return await client.connect(options)
    } catch (cause) {
      const { message } = cause as Error
      if (isAboutCredentials(cause as Error)) {
        const what =
          (settings.credentials ?? settings.login) === undefined
            ? 'asks for credentials'
            : 'does not take these credentials'
        throw new Unusable(`the NATS server at ${at} ${what} (${message}): see nats({ credentials })`, { cause })
      }
      onWait(`no NATS server can be used at ${at} (${message}): see nats({ servers, tls })`)
    }
    await sleep(CONNECT_RETRY_DELAY_MS)
  }
}

/** Whether a server has refused a login, or has ended one that expired or was revoked. */
export function isAboutCredentials({ name, message }: Error): boolean {
  // the client is an optional package, so its errors are recognized by name; it has no class for a revocation
  return name === 'AuthorizationError' || /authentication (expired|revoked)/i.test(message)
}

/** Returns the prefix of a node's reply subjects. It lies within the subjects that the node may subscribe to. */
export const inboxPrefixOf = ({ cluster, name }: NodeIdentity): string =>
  `troupe.${token(cluster)}.n.${token(name)}.inbox`

function optionsFor(client: Client, settings: NatsSettings, self: NodeIdentity): NodeConnectionOptions {
  const { cluster, name } = self
  const { servers, credentials, tls } = settings
  const login = settings.login === undefined ? undefined : decodeLogin(settings.login)
  const secured = tls !== undefined || servers.some(address => address.startsWith('tls:'))
  return {
    servers: [...servers],
    name: `troupe ${cluster} ${name}`,
    inboxPrefix: inboxPrefixOf(self),
    noEcho: true,
    maxReconnectAttempts: -1,
    ignoreAuthErrorAbort: true,
    reconnectTimeWait: RECONNECT_DELAY_MS,
    reconnectJitter: RECONNECT_DELAY_MS,
    reconnectJitterTLS: RECONNECT_DELAY_MS,
    timeout: CONNECT_TIMEOUT_MS,
    // by default the client first tries the server that it has just left, which may be stalled
    reconnectToServer: all => all.reduce((best, server) => (server.lastConnect < best.lastConnect ? server : best)),
    ...(secured && { tls: filesFor(tls) }),
    ...(credentials !== undefined && { authenticator: client.credsAuthenticator(credentialsReader(credentials)) }),
    ...(login && ('token' in login ? { token: login.token } : { user: login.user, pass: login.password })),
  }
}
function filesFor({ ca, cert, key }: NonNullable<NatsSettings['tls']> = {}): NonNullable<NodeConnectionOptions['tls']> {
  return {
    ...(ca !== undefined && { caFile: ca }),
    ...(cert !== undefined && { certFile: cert }),
    ...(key !== undefined && { keyFile: key }),
  }
}
/**
 * Returns a function that reads the credentials file on each call, as it may be renewed. Throws if the first read
 * fails. Later failures return the last content, because an error would end the client.
 */
function credentialsReader(path: string): () => Uint8Array {
  let last = readSecretFile('credentials', path)
  return () => {
    try {
      last = readFileSync(path)
    } catch {
      // the file is being replaced
    }
    return last
  }
}
function readSecretFile(option: string, path: string): Uint8Array {
  try {
    return readFileSync(path)
  } catch (error) {
    throw new Unusable(`nats: ${option} must be the path of a file that can be read (${whyUnreadable(path, error)})`)
  }
}

export interface ServerEvents {
  /** Called when the connection is lost. Messages in flight may be lost, too. */
  onDisconnect?(): void
  /** Called when the connection is restored. */
  onReconnect?(): void
  /**
   * Called when this node was cut off from its server for `ms`, so that other nodes are not blamed for that silence.
   */
  onGap?(ms: number): void
  /** Called when the server reports an error, such as a missing permission. */
  onError?(error: Error): void
}

/** Reports the state of a connection until it is closed. `isUrgent` shortens the time before a switch of servers. */
export function watchServer(nc: NatsConnection, events: ServerEvents, isUrgent = false): void {
  let lastContactAt = performance.now()
  // report lost contact with NATS while it lasts, or the older node of a two-node cluster, which decides alone, would
  // declare the other dead
  const reportGap = (): void => {
    const gap = performance.now() - lastContactAt - 2 * PING_INTERVAL_MS
    if (gap <= 0) return
    lastContactAt += gap
    events.onGap?.(gap)
  }
  const clock = setInterval(reportGap, PING_INTERVAL_MS).unref()
  const closed = nc.closed().then(() => clearInterval(clock))
  const recordContact = (): void => {
    reportGap()
    lastContactAt = performance.now()
  }
  const pingLoop = async (): Promise<void> => {
    const minTimeoutMs = isUrgent ? FAILOVER_PING_TIMEOUT_MS : MAX_PING_TIMEOUT_MS
    let timeoutMs = minTimeoutMs
    const reconnect = (): void => {
      timeoutMs = Math.min(2 * timeoutMs, MAX_PING_TIMEOUT_MS)
      void nc.reconnect()
    }
    while (!nc.isClosed()) {
      let timer = setTimeout(() => void (timer = setTimeout(reconnect, PING_GRACE_MS)), timeoutMs)
      // a flush rejects if the connection is lost, and never settles if it is closed
      await Promise.race([nc.flush().then(recordContact, () => {}), closed])
      timeoutMs = Math.max(minTimeoutMs, timeoutMs * 0.95)
      clearTimeout(timer)
      await sleep(PING_INTERVAL_MS, undefined, { ref: false })
    }
  }
  const statusLoop = async (): Promise<void> => {
    for await (const status of nc.status()) {
      if (status.type === 'disconnect') events.onDisconnect?.()
      else if (status.type === 'error') events.onError?.(status.error)
      else if (status.type === 'reconnect') {
        recordContact()
        events.onReconnect?.()
      }
    }
  }
  void pingLoop()
  void statusLoop()
}
