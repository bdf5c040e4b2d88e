// Reads a connection string as `psql` does: a URL or `key=value` pairs, completed by the PG* variables. The parser of
// `pg` knows neither pairs nor several hosts.
//
// Invariants:
// - No error quotes any part of the string. After a typing mistake, any part may be the password.
// - A URL that `pg` can read names the same database here.
import { REDACTED_URL } from '../../description.ts'
import { StoreUnusable } from '../../errors.ts'

/** The parameters that have an effect, each with the environment variable that is its default. */
const VARIABLES = {
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  port: 'PGPORT',
  dbname: 'PGDATABASE',
  user: 'PGUSER',
  passfile: 'PGPASSFILE',
  service: 'PGSERVICE',
  options: 'PGOPTIONS',
  application_name: 'PGAPPNAME',
  connect_timeout: 'PGCONNECT_TIMEOUT',
  target_session_attrs: 'PGTARGETSESSIONATTRS',
  channel_binding: 'PGCHANNELBINDING',
  require_auth: 'PGREQUIREAUTH',
  requirepeer: 'PGREQUIREPEER',
  gssencmode: 'PGGSSENCMODE',
  sslmode: 'PGSSLMODE',
  sslnegotiation: 'PGSSLNEGOTIATION',
  sslrootcert: 'PGSSLROOTCERT',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslcrl: 'PGSSLCRL',
  sslcrldir: 'PGSSLCRLDIR',
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  ssl_max_protocol_version: 'PGSSLMAXPROTOCOLVERSION',
}
/** PGPASSWORD is no default here, as each login reads it again. */
type WithoutVariable = 'password' | 'sslpassword' | 'requiressl' | 'fallback_application_name'
type OnlyInPg = 'ssl' | 'uselibpqcompat' | `${'statement' | 'lock' | 'query' | 'idle_in_transaction_session'}_timeout`

/** No value is empty. Providers add parameters for other drivers, which are ignored. */
export type ConnectionParameters = { readonly [Name in keyof typeof VARIABLES | WithoutVariable | OnlyInPg]?: string }

/** One of the servers that a string names. */
export interface Endpoint {
  /** A name, an IP address, or the folder of a Unix socket. */
  readonly host: string
  /** Where to connect: `hostaddr`, or else `host`. */
  readonly address: string
  readonly port: number
}

type Pair = [name: string, value: string]

export function badUrl(problem: string): StoreUnusable {
  return new StoreUnusable(`the store's URL cannot be used: ${problem}`)
}

/** Returns the parameters that the string itself has. */
export function parseConnectionString(text: string): ConnectionParameters {
  if (text === REDACTED_URL) throw badUrl('JSON hides a URL that has a password; pass the URL itself to postgres()')
  const parameters = fromPairs(/^postgres(ql)?:\/\//.test(text) ? parseUrl(text) : parsePairs(text))
  const { host, dbname, user, options } = parameters
  // errors quote these four
  if (/password=|:\/\/\S*@/i.test([host, dbname, user, options].join(' '))) {
    throw badUrl('a password is inside another parameter; separate parameters with ? and & in a URL, else with spaces')
  }
  return parameters
}

/** Adds the defaults from the environment. Throws if a parameter demands what this client cannot do. */
export function withEnvironment(given: ConnectionParameters): ConnectionParameters {
  const defaults = Object.entries(VARIABLES).map(([name, variable]): Pair => [name, process.env[variable] ?? ''])
  const all = { ...fromPairs(defaults), ...given }
  if (given.service || (all.service && !all.host)) {
    throw badUrl('service files are not read; write the key=value pairs of the service in place of its name')
  }
  if (all.gssencmode === 'require') throw badUrl('gssencmode=require is not supported; use sslmode=verify-full')
  if (all.sslcrldir) throw badUrl('sslcrldir is not supported; join its lists into one file, and name that in sslcrl')
  if (all.requirepeer) throw badUrl("requirepeer is not supported; remove it, and protect the socket's folder")
  return all
}

export function endpointsOf(
  { host = '', hostaddr = '', port = '' }: ConnectionParameters,
  defaults: Omit<Endpoint, 'address'>,
): Endpoint[] {
  const [hosts, addresses, ports] = [host.split(','), hostaddr.split(','), port.split(',')]
  const length = Math.max(hosts.length, addresses.length)
  if (![...hosts, ...addresses].every(name => /^(\/.*|[\p{L}\w.:%-]*)$/u.test(name))) {
    throw badUrl('a host must be a name, an IP address, or the absolute path of the folder of a socket')
  }
  if (!ports.every(number => /^\d*$/.test(number) && Number(number) <= 65_535)) {
    throw badUrl('a port must be a number up to 65535, and an IPv6 address needs [brackets]')
  }
  if (ports.length !== 1 && ports.length !== length) throw badUrl('give one port, or one for each host')
  if (host && hostaddr && hosts.length !== addresses.length) throw badUrl('give one hostaddr for each host')
  return Array.from({ length }, (_, at) => ({
    host: hosts[at] || addresses[at] || defaults.host,
    address: addresses[at] || hosts[at] || defaults.host,
    port: Number(ports[at] ?? ports[0]) || defaults.port,
  }))
}

function fromPairs(pairs: Iterable<Pair>): ConnectionParameters {
  return Object.fromEntries([...pairs].filter(([, value]) => value !== ''))
}

function parseUrl(url: string): Pair[] {
  // with an unescaped /, ? or # in the password, parts of it would be parsed as host or database, and shown in errors
  if (/^[^/]*\/\/[^/?#]*[/?#].*@/s.test(url)) {
    throw badUrl('it has an @ behind a /, ? or #; write these with encodeURIComponent')
  }
  // as in any URL, tabs and line breaks do not count: a secret that comes from a file often ends with one
  const [, login = '', hostList = '', path = '', query] = /\/\/(?:(.*)@)?([^/?#]*)\/?([^?#]*)\??([^#]*)/s.exec(
    url.replaceAll(/[\t\r\n]/g, ''),
  )!
  const [user = '', ...password] = login.split(':').map(decode)
  const hosts = hostList.split(',').map(host => /^(?:\[(.*)\]|([^:]*)):?(.*)$/s.exec(host)!)
  const search = new Map(new URLSearchParams(query))
  // `pg` ignores `dbname`, so a store may exist in the other database, and this node would start with an empty one
  const database = decode(path) || process.env['PGDATABASE'] || search.get('user') || user
  if ((search.get('dbname') || database) !== database) {
    throw badUrl('name the database in its path, as in postgres://host/database, and remove dbname')
  }
  return [
    ['user', user],
    ['password', password.join(':')],
    ['host', hosts.map(([, ipv6, name]) => decode(ipv6 ?? name!)).join()],
    ['port', hosts.map(match => match[3]).join()],
    ['dbname', decode(path)],
    ...search,
  ]
}

/** Decodes percent escapes. A `%` that starts none stands for itself. */
function decode(text: string): string {
  return text.replaceAll(/(%[\da-f]{2})+/gi, escapes => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString())
}

function parsePairs(text: string): Pair[] {
  const matches = [...text.matchAll(/\s*([a-z_]+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|(?!')((?:\\.|[^\\\s])*))\s*/gsy)]
  if (matches.map(([pair]) => pair).join('') !== text) {
    throw badUrl("write key=value pairs with spaces between them, and put a value that has spaces in 'single quotes'")
  }
  return matches.map(([, name, quoted, bare]) => [name!, (quoted ?? bare!).replaceAll(/\\(.)/gs, '$1')])
}
