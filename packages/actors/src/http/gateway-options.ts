// The options of `gateway`, and the check that they can work.
//
// Invariant: an option that is unknown, or can never work, is refused when the gateway is made. A wildcard in
// `origins` and an unknown limit are only warned of, because programs of 0.2.0 may have one and work.
import type { Identity } from '../api/identity.ts'
import { warnOfOptions } from '../client/option-warnings.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import { describeUnknownOption } from '../hosting/unknown-option.ts'
import { DEFAULT_LIMITS, type Limits } from './access/limits.ts'
import { isOrigin } from './access/origins.ts'

/** The facts about a caller that `identify` receives besides the request. */
export interface CallerInfo {
  /**
   * The IP address of the caller, also behind proxies; `cluster/node` for another cluster. Undefined if the framework
   * reports none.
   */
  readonly address: string | undefined
}

/** The options of `gateway`. */
export interface GatewayOptions {
  /**
   * Authenticates the caller, `(request, { address }) => user(…)`, and returns nothing for an anonymous caller. To
   * refuse the request, return a Response. It is called for each request, and again when a feed reconnects. If it
   * throws, a call gets a 401. When its database is down, return a Response with the status 503: then clients try
   * again.
   * @default all callers are anonymous
   */
  identify?: (
    request: Request,
    caller: CallerInfo,
  ) => Identity | Response | undefined | Promise<Identity | Response | undefined>
  /**
   * How long a feed (a client's live subscription) lasts, in ms. Then its client reconnects, and `identify`, `allow`
   * and `enter` authorize it again. At least 1,000.
   * @default 300,000
   */
  feedLifetime?: number
  /**
   * The path at which the gateway is mounted, if the framework leaves that path in the URL: `'/api'`.
   * @default the root
   */
  base?: string
  /** Other origins whose pages may call: `['https://app.example']`. @default none */
  origins?: readonly string[]
  /** The limits on rates, sizes and open feeds. @default those of `Limits` */
  limits?: Limits
  /**
   * How many proxies are in front of the server, each of which adds an address to `X-Forwarded-For`. With 0, the header
   * is ignored.
   * @default each hop with a private address is taken for a proxy
   */
  proxies?: number
  /**
   * Returns the address of a caller, for `identify` and the limits: `request => request.headers.get('fly-client-ip')!`.
   * @default that of the connection, or the one that the proxies report
   */
  address?: (request: Request) => string
}

const MIN_FEED_LIFETIME_MS = 1_000
const OPTIONS = ['identify', 'feedLifetime', 'base', 'origins', 'limits', 'proxies', 'address']

/** Throws InvalidCall if an option or the name of a door is invalid. */
export function checkOptions(options: GatewayOptions, doorNames: readonly string[]): void {
  const { base = '', origins = [], proxies = 0, feedLifetime = MIN_FEED_LIFETIME_MS } = options
  const unknownOption = describeUnknownOption(options, OPTIONS)
  if (unknownOption !== undefined) throw invalidOption(unknownOption)
  warnOfOptions(
    'gateway',
    { identify: options.identify, address: options.address },
    { identify: 'function', address: 'function' },
  )
  if (typeof base !== 'string' || (base !== '' && !/^\/.*[^/]$/.test(base)))
    throw invalidOption(`base is ${describeValue(base)}; it is a path such as '/api', without a slash at its end`)
  for (const origin of origins) {
    if (!isOrigin(origin)) throw invalidOption(`origins: '${origin}' is not an origin; write 'https://app.example'`)
    const advice = "list each origin in full, such as 'https://app.example'"
    if (origin.includes('*')) warn(`'${origin}' in origins matches no page, as there are no wildcards; ${advice}`)
  }
  const unknownLimit = describeUnknownOption(options.limits ?? {}, Object.keys(DEFAULT_LIMITS))
  if (unknownLimit !== undefined) warn(`limits: ${unknownLimit}`)
  if (!Number.isInteger(proxies) || proxies < 0)
    throw invalidOption(`proxies is ${describeValue(proxies)}; it is the number of proxies in front of the server`)
  if (typeof feedLifetime !== 'number' || !(feedLifetime >= MIN_FEED_LIFETIME_MS))
    throw invalidOption(
      `feedLifetime is ${describeValue(feedLifetime)}; it is a number of ms, at least ${MIN_FEED_LIFETIME_MS}`,
    )
  const name = doorNames.find(doorName => !/^[\w-]+$/.test(doorName))
  if (name !== undefined)
    throw invalidOption(
      `a door cannot be called '${name}': its name is part of a URL, and has letters, digits, _ and - alone`,
    )
}

const invalidOption = (why: string): InvalidCall => new InvalidCall(`gateway: ${why}`)
const warn = (why: string): void => process.emitWarning(`gateway: ${why}`, 'TroupeWarning')
