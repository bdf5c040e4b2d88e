// The options of `inspect` and `dashboard`, with their defaults and checks.
//
// Invariant: each default is the safe choice, and only `true` turns a permission on.
import { randomBytes } from 'node:crypto'
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall } from '../core/errors.ts'
import { checkFlag, checkOption } from '../core/option-checks.ts'
import type { Gateway } from '../http/gateway.ts'
import type { Permissions } from '../inspect/inspector.ts'

/** The options of `inspect`: what an inspector may do and show. */
export interface InspectOptions {
  /** Allows the actions. Whoever has the token can then call any handler, and end any actor or node. @default `false` */
  actions?: boolean
  /** Shows users' values: state, the bodies of stored messages, replies, and the data of log lines. @default `false` */
  state?: boolean
  /** The number of characters at which a value is cut, up to 1,000,000. @default 16,384 */
  maxStateChars?: number
}

/** The options of `dashboard`, beside those of `inspect`. */
export interface DashboardOptions extends InspectOptions {
  /** The port to listen on. @default any free port */
  port?: number
  /**
   * The address to listen on. The dashboard speaks plain HTTP, so reach it from other machines through a tunnel, or a
   * proxy with TLS.
   * @default `'127.0.0.1'`
   */
  host?: string
  /** The secret that each request must have: at least 16 visible ASCII characters. @default a new random one */
  token?: string | undefined
  /**
   * The host names by which browsers may reach the dashboard, as through a proxy. `localhost` and IP addresses always
   * work.
   * @default none
   */
  allowedHosts?: readonly string[]
  /**
   * Also serves the dashboard through this gateway, at `path`. That way runs on the main thread, so it does not answer
   * while that is blocked. The dashboard's own port does.
   * @default none
   */
  gateway?: Pick<Gateway<unknown>, 'fetch'>
  /** Where the gateway serves the dashboard, below its own `base`. @default `'/dashboard'` */
  path?: string
}

/** What the server's thread needs. */
export interface ServerSettings {
  readonly permissions: Permissions
  readonly port: number
  readonly host: string
  readonly token: string
  readonly allowedHosts: readonly string[]
}

const INSPECT_OPTIONS = ['actions', 'state', 'maxStateChars']
const DASHBOARD_OPTIONS = [...INSPECT_OPTIONS, 'port', 'host', 'token', 'allowedHosts', 'gateway', 'path']
const DEFAULT_MAX_STATE_CHARS = 16_384
const MAX_STATE_CHARS = 1_000_000
const TOKEN_BYTES = 24

/** Throws InvalidCall. */
export function permissionsOf(call: string, options: InspectOptions, known = INSPECT_OPTIONS): Permissions {
  checkOptions(call, options, known)
  const { actions = false, state = false, maxStateChars = DEFAULT_MAX_STATE_CHARS } = options
  checkFlag(call, 'actions', actions)
  checkFlag(call, 'state', state)
  const isLength = isWhole(maxStateChars, 1, MAX_STATE_CHARS)
  checkOption(call, 'maxStateChars', maxStateChars, isLength, 'a whole number from 1 to 1,000,000')
  return { actions, state, maxStateChars }
}

/** Throws InvalidCall. */
export function serverSettingsOf(options: DashboardOptions): ServerSettings {
  const permissions = permissionsOf('dashboard', options, DASHBOARD_OPTIONS)
  const { port = 0, host = '127.0.0.1', allowedHosts = [], path = '/dashboard' } = options
  const { token = randomBytes(TOKEN_BYTES).toString('base64url') } = options
  checkOption('dashboard', 'port', port, isWhole(port, 0, 65_535), 'a whole number from 0 to 65,535')
  checkOption('dashboard', 'host', host, typeof host === 'string' && host !== '', "an address, such as '127.0.0.1'")
  const areNames =
    Array.isArray(allowedHosts) && allowedHosts.every(name => typeof name === 'string' && /^[\w.-]+$/.test(name))
  const names = "a list of host names without ports, such as ['ops.example']"
  checkOption('dashboard', 'allowedHosts', allowedHosts, areNames, names)
  const isPath = typeof path === 'string' && /^(\/[\w-]+)+$/.test(path)
  checkOption('dashboard', 'path', path, isPath, "a path such as '/dashboard'")
  const isGateway = options.gateway === undefined || typeof options.gateway?.fetch === 'function'
  checkOption('dashboard', 'gateway', options.gateway, isGateway, 'what gateway() returns')
  if (options.path !== undefined && options.gateway === undefined)
    throw new InvalidCall('dashboard: path needs a gateway')
  // The message must not show the token.
  if (typeof token !== 'string' || !/^[\x21-\x7e]{16,1000}$/.test(token))
    throw new InvalidCall('dashboard: token must have 16 to 1,000 visible ASCII characters, and no spaces')
  return { permissions, port, host, token, allowedHosts: allowedHosts.map(name => name.toLowerCase()) }
}

const isWhole = (value: number, min: number, max: number): boolean =>
  Number.isInteger(value) && value >= min && value <= max
