// `nats()`: what a node is told so that it speaks over NATS, and not over sockets of its own.
//
// Invariant: what `nats` returns is plain, as it goes to the hub's thread, which loads the rest. So the main thread
// never loads the client of NATS.
import { checkParts } from '../core/behaviors/definition.ts'
import { InvalidCall, inWords } from '../core/errors.ts'
import type { NodeTransport } from '../core/peers/node-settings.ts'
import { encodeLogin, type Login, sharedLogin, splitUrl } from './login.ts'

/** How a node reaches NATS, and proves who it is. */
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

/** The same, checked. */
export interface NatsSettings extends NatsOptions {
  /** Without users and passwords. */
  readonly servers: readonly string[]
  /** The path of a `.creds` file. */
  readonly credentials?: string
  /** A password or a token, encoded (login.ts). */
  readonly login?: string
}

/**
 * Connects the nodes of a cluster over NATS: `createSystem({ node: { name, over: nats({ servers }) } })`. Needs the
 * package `@nats-io/transport-node`. Throws InvalidCall if an option is wrong.
 */
export function nats(options: NatsOptions): NodeTransport {
  checkParts('nats', options, ['servers', 'credentials', 'tls', 'domains'] satisfies (keyof NatsOptions)[])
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
  Object.defineProperty(settings, Symbol.for('nodejs.util.inspect.custom'), {
    value: (): NatsSettings => ({ ...settings, ...(settings.login !== undefined && { login: '***' }) }),
  })
  const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))
  return { module: new URL(`./nats-worker${extension}`, import.meta.url).href, options: settings }
}

function serversOf(given: unknown): { servers: string[]; logins: (Login | undefined)[] } {
  const list: unknown = typeof given === 'string' ? given.split(/,\s*(?=[a-z]+:\/\/)/) : given
  const urls = Array.isArray(list) && list.every(one => typeof one === 'string') ? list.map(splitUrl) : []
  if (urls.length > 0 && urls.every(({ address }) => /^((nats|tls):\/\/)?[^\s/]+$/.test(address)))
    return { servers: urls.map(({ address }) => address), logins: urls.map(({ login }) => login) }
  const shown = typeof given === 'string' ? urls.map(({ address }) => address).join() : given
  throw new InvalidCall(`nats: servers is ${inWords(shown)}; pass 'nats://host:4222', 'tls://host:4222', or several`)
}
function credentialsOf(given: NonNullable<NatsOptions['credentials']>): typeof given {
  const parts = typeof given === 'object' && given !== null ? Object.entries(given) : []
  const names = parts.map(([name]) => name).toSorted()
  const isPair =
    ['password,user', 'token'].includes(names.join()) && parts.every(([, text]) => typeof text === 'string')
  if (isPair || (typeof given === 'string' && given !== '')) return given
  throw new InvalidCall(
    `nats: credentials has to be the path of a .creds file, { user, password } or { token }, all of them strings`,
  )
}
function filesOf(given: NonNullable<NatsOptions['tls']>): typeof given {
  checkParts('nats: tls', given, ['ca', 'cert', 'key'] satisfies (keyof typeof given)[])
  const wrong = Object.entries(given).find(([, path]) => typeof path !== 'string' || path === '')
  if (wrong === undefined && (given.cert === undefined) === (given.key === undefined)) return given
  if (wrong === undefined) throw new InvalidCall('nats: tls has one of cert and key; pass both, or none')
  throw new InvalidCall(`nats: tls: ${wrong[0]} is ${inWords(wrong[1])}; pass the path of a PEM file`)
}
function domainsOf(given: NonNullable<NatsOptions['domains']>): typeof given {
  const all = typeof given === 'object' && given !== null ? Object.values<unknown>(given) : [undefined]
  const wrong = all.find(one => typeof one !== 'string' || !/^[^\s.*>]+$/.test(one))
  if (!all.includes(wrong)) return given
  throw new InvalidCall(`nats: domains is ${inWords(given)}; pass the JetStream domain of each cluster: { eu: 'hub' }`)
}
