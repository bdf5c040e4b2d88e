// `nats()`: the option that makes a node communicate over NATS instead of its own sockets.
//
// Invariant: `nats` returns plain data, which is sent to the hub's thread. That thread loads the transport, so the main
// thread does not need the NATS client for it.
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import type { NodeTransport } from '../core/peers/node-settings.ts'
import { isPem } from '../core/secret-files.ts'
import { encodeLogin, REDACTED_LOGIN, type Login, sharedLogin, splitUrl } from './login.ts'

/** The options of `nats`: how a node reaches the servers, and how it authenticates. */
export interface NatsOptions {
  /**
   * The addresses of one NATS server, or of several of one cluster of servers: `'nats://host:4222'`. With `tls://`, a
   * server without TLS is refused. `'nats://user:password@host'` and `'nats://token@host'` log in, unless there are
   * `credentials`. Commas may separate several URLs.
   * @default required
   */
  servers: string | readonly string[]
  /**
   * The path of a `.creds` file, `{ user, password }` or `{ token }`. The file is read again for each new connection.
   * @default none
   */
  credentials?: string | { readonly user: string; readonly password: string } | { readonly token: string }
  /**
   * Paths of PEM files: `ca`, if the servers' certificates are signed by an authority of your own; `cert` and `key`, if
   * the servers ask for a certificate.
   * @default the authorities that Node.js knows
   */
  tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string }
  /**
   * The JetStream domains of clusters whose events are read here, if they have other names than these clusters:
   * `{ berlin: 'site-7' }`.
   * @default the name of the cluster
   */
  domains?: Readonly<Record<string, string>>
}

/** The options of `nats` after validation. */
export interface NatsSettings extends NatsOptions {
  /** The addresses of the servers, without users and passwords. */
  readonly servers: readonly string[]
  /** The path of a `.creds` file. */
  readonly credentials?: string
  /** A password or a token, encoded (login.ts). */
  readonly login?: string
}

/**
 * Connects the nodes of a cluster over NATS: `createSystem({ node: { name, over: nats({ servers }), expect } })`. Needs the
 * package `@nats-io/transport-node`. Throws InvalidCall if an option is wrong.
 */
export function nats(options: NatsOptions): NodeTransport {
  checkOptions('nats', options, ['servers', 'credentials', 'tls', 'domains'] satisfies (keyof NatsOptions)[])
  const { tls, domains } = options
  const { servers, logins } = serversOf(options.servers)
  const credentials = options.credentials === undefined ? sharedLogin(logins) : credentialsOf(options.credentials)
  const settings: NatsSettings = {
    servers,
    ...(typeof credentials === 'string' && { credentials }),
    ...(typeof credentials === 'object' && { login: encodeLogin(credentials) }),
    ...(tls !== undefined && { tls: filesOf(tls) }),
    ...(domains !== undefined && { domains: domainsOf(domains) }),
  }
  const hidden = (): NatsSettings => ({ ...settings, ...(settings.login !== undefined && { login: REDACTED_LOGIN }) })
  Object.defineProperties(settings, {
    [Symbol.for('nodejs.util.inspect.custom')]: { value: hidden },
    toJSON: { value: hidden },
  })
  const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
  return { module: new URL(`./nats-worker${extension}`, import.meta.url).href, options: settings }
}

function serversOf(value: unknown): { servers: string[]; logins: (Login | undefined)[] } {
  const list: unknown = typeof value === 'string' ? value.split(/,\s*(?=[a-z]+:\/\/)/) : value
  const urls = Array.isArray(list) && list.every(item => typeof item === 'string') ? list.map(splitUrl) : []
  if (urls.length > 0 && urls.every(({ address }) => /^((nats|tls):\/\/)?[^\s/]+$/.test(address)))
    return { servers: urls.map(({ address }) => address), logins: urls.map(({ login }) => login) }
  const shown = typeof value === 'string' ? urls.map(({ address }) => address).join() : value
  throw new InvalidCall(
    `nats: servers is ${describeValue(shown)}; pass 'nats://host:4222', 'tls://host:4222', or several`,
  )
}
function credentialsOf(value: NonNullable<NatsOptions['credentials']>): typeof value {
  refusePem('credentials', value)
  const parts = typeof value === 'object' && value !== null ? Object.entries(value) : []
  const names = parts.map(([name]) => name).toSorted()
  const isPair =
    ['password,user', 'token'].includes(names.join()) && parts.every(([, text]) => typeof text === 'string')
  if (isPair || (typeof value === 'string' && value !== '')) return value
  throw new InvalidCall(
    `nats: credentials has to be the path of a .creds file, { user, password } or { token }, all of them strings`,
  )
}
function filesOf(value: NonNullable<NatsOptions['tls']>): typeof value {
  checkOptions('nats: tls', value, ['ca', 'cert', 'key'] satisfies (keyof typeof value)[])
  for (const [name, path] of Object.entries(value)) refusePem(`tls: ${name}`, path)
  const invalid = Object.entries(value).find(
    ([, path]) => path !== undefined && (typeof path !== 'string' || path === ''),
  )
  if (invalid === undefined && (value.cert === undefined) === (value.key === undefined)) return value
  if (invalid === undefined) throw new InvalidCall('nats: tls has one of cert and key; pass both, or none')
  throw new InvalidCall(`nats: tls: ${invalid[0]} is ${describeValue(invalid[1])}; pass the path of a PEM file`)
}
/** Keeps the content of a file out of the settings, which programs print. */
function refusePem(option: string, value: unknown): void {
  if (typeof value === 'string' && isPem(value))
    throw new InvalidCall(`nats: ${option} is the content of a file; pass its path`)
}
function domainsOf(value: NonNullable<NatsOptions['domains']>): typeof value {
  const all = typeof value === 'object' && value !== null ? Object.values<unknown>(value) : [undefined]
  const invalid = all.find(item => typeof item !== 'string' || !/^[^\s.*>]+$/.test(item))
  if (!all.includes(invalid)) return value
  throw new InvalidCall(
    `nats: domains is ${describeValue(value)}; pass the JetStream domain of each cluster: { eu: 'hub' }`,
  )
}
