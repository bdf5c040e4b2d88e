// This node's connection to a NATS server: made with what the user has given, and watched.
//
// The client would take minutes to notice a server that stands still. So it is asked for a sign of life all the time.
// For how long there was none is told, because a node that could hear nobody has learnt nothing about the others.
//
// Invariants: once it was let in, the client never gives up, whatever a server says. Where no server can be reached, it
// is waited for, so nodes may start before their server does.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as client from '@nats-io/transport-node'
import type { NatsConnection, NodeConnectionOptions } from '@nats-io/transport-node'
import type { NodeIdentity } from '../core/links/errors.ts'
import type { NodeIdentity as PlatformNode } from '../core/platform.ts'
import { decodeLogin } from './login.ts'
import type { NatsSettings } from './options.ts'
import { token } from './subjects.ts'

/** ms between two attempts to reach a server: at first, and when a connection was lost. */
const RETRY = 250
const AGAIN = 50
/** ms that a server has to answer a new connection. */
const ANSWER_WITHIN = 3_000
/** ms between two signs of life; more than twice that is a gap. */
const EVERY = 200
/**
 * ms without one after which another connection is tried. Where there are several servers, that is soon enough for the
 * other nodes, which would take this one for lost; then twice as long each time, as the machine may be busy.
 */
const [STUCK, SOON] = [5_000, 300]
/** ms in which a thread that has computed meanwhile reads what has come. */
const MOMENT = 50

type Client = typeof client

/** Who this process is, as its threads know it. */
export function identityOf({ id, cluster }: PlatformNode): NodeIdentity {
  const [name, life] = id.split('~') as [string, string]
  return { cluster: cluster!, name, incarnation: parseInt(life, 36) }
}

/** Somebody has to change something before NATS can be used; the message says what. */
export class Unusable extends Error {}

/** `who` needs the package, which is not installed with this one. */
export async function optional<T>(who: string, name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load()
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw cause
    throw new Unusable(`${who} needs the package ${name}: run npm install ${name}`, { cause })
  }
}

/** Rejects where a server says no. `waits` is told why none has been reached yet, and may throw to end the wait. */
export async function connectTo(
  settings: NatsSettings,
  self: NodeIdentity,
  waits: (why: string) => void,
): Promise<NatsConnection> {
  const client = await optional('nats()', '@nats-io/transport-node', () => import('@nats-io/transport-node'))
  const options = optionsFor(client, settings, self)
  const at = settings.servers.join(', ')
  for (;;) {
    try {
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
      waits(`no NATS server can be used at ${at} (${message}): see nats({ servers, tls })`)
    }
    await sleep(RETRY)
  }
}

/** Whether a server has refused a login, or has ended one that expired or was revoked. */
export function isAboutCredentials({ name, message }: Error): boolean {
  // the client is an optional package, so its errors are known by their names; it has none for a revocation
  return name === 'AuthorizationError' || /authentication (expired|revoked)/i.test(message)
}

/** Where a node may hear, whoever answers it. */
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
    reconnectTimeWait: AGAIN,
    reconnectJitter: AGAIN,
    reconnectJitterTLS: AGAIN,
    timeout: ANSWER_WITHIN,
    // by itself the client first tries the server that it has just left, which may stand still
    reconnectToServer: all => all.reduce((best, one) => (one.lastConnect < best.lastConnect ? one : best)),
    ...(secured && { tls: filesFor(tls) }),
    ...(credentials !== undefined && { authenticator: client.credsAuthenticator(readAgain(credentials)) }),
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
 * Credentials may have been renewed since. Throws if they cannot be read now; later the last ones are used, as the
 * client would end.
 */
function readAgain(path: string): () => Uint8Array {
  let last: Uint8Array = readFileSync(path)
  return () => {
    try {
      last = readFileSync(path)
    } catch {
      // it is being replaced
    }
    return last
  }
}

export interface ServerEvents {
  /** What was under way may be lost. */
  lost(): void
  /** Messages pass again. */
  back(): void
  /** For so many ms nothing could be heard. */
  deaf(ms: number): void
  /** The server does not allow something. */
  denied(error: Error): void
}

/** Tells what becomes of the connection until it is closed. `isUrgent`: another server is there, and others wait. */
export function watchServer(nc: NatsConnection, events: ServerEvents, isUrgent = false): void {
  let heard = performance.now()
  // told as it goes on: of two nodes the older one decides alone, and would not wait until a server is back
  const tell = (): void => {
    const gap = performance.now() - heard - 2 * EVERY
    if (gap <= 0) return
    heard += gap
    events.deaf(gap)
  }
  const clock = setInterval(tell, EVERY).unref()
  const closed = nc.closed().then(() => clearInterval(clock))
  const hear = (): void => {
    tell()
    heard = performance.now()
  }
  const listen = async (): Promise<void> => {
    const least = isUrgent ? SOON : STUCK
    let patience = least
    const change = (): void => {
      patience = Math.min(2 * patience, STUCK)
      void nc.reconnect()
    }
    while (!nc.isClosed()) {
      let late = setTimeout(() => void (late = setTimeout(change, MOMENT)), patience)
      // a flush is rejected where the connection was lost meanwhile, and has no end where it was closed
      await Promise.race([nc.flush().then(hear, () => {}), closed])
      patience = Math.max(least, patience * 0.95)
      clearTimeout(late)
      await sleep(EVERY, undefined, { ref: false })
    }
  }
  const follow = async (): Promise<void> => {
    for await (const status of nc.status()) {
      if (status.type === 'disconnect') events.lost()
      else if (status.type === 'error') events.denied(status.error)
      else if (status.type === 'reconnect') {
        hear()
        events.back()
      }
    }
  }
  void listen()
  void follow()
}
