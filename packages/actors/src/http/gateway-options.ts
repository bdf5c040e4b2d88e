// The options of `gateway`, and the check that they can work.
//
// Invariant: an option that is unknown, or can never work, is refused when the gateway is made.
import type { Identity } from '../api/identity.ts'
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall } from '../core/errors.ts'
import { checkOption } from '../core/option-checks.ts'
import type { Limits } from './access/limits.ts'
import { isOrigin } from './access/origins.ts'

/** The facts about a caller that `identify` receives besides the request. */
export interface CallerInfo {
  /**
   * The IP address of the caller; `cluster/node` for another cluster. Undefined if the framework reports none, and behind
   * a proxy unless the option `proxies` or `address` is set.
   */
  readonly address: string | undefined
}

/** The options of `gateway`. */
export interface GatewayOptions {
  /**
   * Authenticates the caller, `(request, { address }) => user(…)`, and returns nothing for an anonymous caller. To
   * refuse the request, return a Response. It is called for each request, and again when a feed reconnects. If it
   * throws, a call gets a 401, or a 503 if the error has a system or SQL code: then clients try again.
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
   * @default `identify` gets no forwarded address, and the limits take each hop with a private address for a proxy
   */
  proxies?: number
  /**
   * Returns the address of a caller, for `identify` and the limits: `request => request.headers.get('fly-client-ip')!`.
   * @default that of the connection, or the one that the proxies report
   */
  address?: (request: Request) => string
}

const MIN_FEED_LIFETIME_MS = 1_000

/** Throws InvalidCall if an option or the name of a door is invalid. */
export function checkGatewayOptions(options: GatewayOptions, doorNames: readonly string[]): void {
  checkOptions('gateway', options, {
    identify: 'function',
    feedLifetime: 'ms',
    base: 'string',
    origins: 'array',
    limits: 'object',
    proxies: 'whole',
    address: 'function',
  })
  const { base = '', origins = [], limits = {}, feedLifetime = MIN_FEED_LIFETIME_MS } = options
  const isPath = base === '' || /^\/[^?#]*[^/?#]$/.test(base)
  checkOption('gateway', 'base', base, isPath, "a path such as '/api', without a slash at its end")
  const isLongEnough = feedLifetime >= MIN_FEED_LIFETIME_MS
  checkOption('gateway', 'feedLifetime', feedLifetime, isLongEnough, `at least ${MIN_FEED_LIFETIME_MS} ms`)
  for (const origin of origins) {
    const isValid = isOrigin(origin) && !origin.includes('*')
    checkOption(
      'gateway',
      'an entry of origins',
      origin,
      isValid,
      "a whole origin without wildcards, such as 'https://app.example'",
    )
  }
  checkLimits(limits)
  const name = doorNames.find(doorName => !/^[\w-]+$/.test(doorName))
  if (name !== undefined)
    throw new InvalidCall(
      `gateway: a door cannot be called '${name}': its name is part of a URL, and has letters, digits, _ and - alone`,
    )
}

function checkLimits(limits: Limits): void {
  checkOptions('gateway: limits', limits, {
    body: 'positive',
    rate: 'positive',
    keys: 'whole',
    actors: 'whole',
    feeds: 'any',
    streams: 'any',
    waiting: 'whole',
    idempotencyKeys: 'whole',
  })
  for (const name of ['feeds', 'streams'] as const) {
    const pair: unknown = limits[name]
    const isPair = Array.isArray(pair) && pair.length === 2 && pair.every(max => typeof max === 'number' && max >= 0)
    const wanted = 'two numbers, for one caller and for all, such as [32, 10_000]'
    checkOption('gateway: limits', name, pair, pair === undefined || isPair, wanted)
  }
}
