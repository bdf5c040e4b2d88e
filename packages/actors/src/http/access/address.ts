// The address of a caller, also behind proxies.
//
// Invariant: any caller can write a forwarding header. So without the option `proxies`, one decides nothing but how the
// limits count, and only if it comes from a private address.
import { BlockList, isIP } from 'node:net'
import type { Incoming } from '../incoming.ts'

/** Loopback, private, link-local and shared (RFC 6598) addresses. */
const PRIVATE_ADDRESS_RANGES = new BlockList()
PRIVATE_ADDRESS_RANGES.addSubnet('127.0.0.0', 8)
PRIVATE_ADDRESS_RANGES.addSubnet('10.0.0.0', 8)
PRIVATE_ADDRESS_RANGES.addSubnet('172.16.0.0', 12)
PRIVATE_ADDRESS_RANGES.addSubnet('192.168.0.0', 16)
PRIVATE_ADDRESS_RANGES.addSubnet('169.254.0.0', 16)
PRIVATE_ADDRESS_RANGES.addSubnet('100.64.0.0', 10)
PRIVATE_ADDRESS_RANGES.addAddress('::1', 'ipv6')
PRIVATE_ADDRESS_RANGES.addSubnet('fc00::', 7, 'ipv6')
PRIVATE_ADDRESS_RANGES.addSubnet('fe80::', 10, 'ipv6')
const isPrivateAddress = (address: string): boolean =>
  PRIVATE_ADDRESS_RANGES.check(address, address.includes(':') ? 'ipv6' : 'ipv4')

/**
 * Returns the caller's address. `proxies` is the number of proxies in front of the server. By default, every hop with a
 * private address counts as a proxy. So does a peer without an address: a Unix socket, or a framework such as Next.js
 * that only sets the header.
 */
export function callerAddress(incoming: Incoming, proxies: number | undefined): string | undefined {
  const { address } = incoming
  const peer = address === undefined ? undefined : unwrapIpv4MappedAddress(address)
  const hops = proxies === 0 ? undefined : reportedHops(incoming)
  if (hops === undefined || (proxies === undefined && !mayBeProxy(peer))) return peer
  if (proxies !== undefined) return hops.at(-Math.min(proxies, hops.length)) ?? peer
  // a hop that is not an address ends the search: the caller may have written the entries before it
  const last = hops.findLastIndex(hop => hop === undefined || !isPrivateAddress(hop))
  return hops[last] ?? hops[last + 1] ?? peer
}

/** Returns the caller's IP address, or undefined if finding it means guessing that the TCP peer is a proxy. */
export function trustedCallerAddress(incoming: Incoming, proxies: number | undefined): string | undefined {
  const isGuessed = proxies === undefined && reportedHops(incoming) !== undefined && mayBeProxy(incoming.address)
  return isGuessed ? undefined : callerAddress(incoming, proxies ?? 0)
}
const mayBeProxy = (peer: string | undefined): boolean => peer === undefined || isPrivateAddress(peer)

/** The addresses that proxies report, the caller's first. An entry that is no address is undefined. */
function reportedHops(incoming: Incoming): readonly (string | undefined)[] | undefined {
  const list = incoming.header('x-forwarded-for') ?? incoming.header('x-real-ip')
  if (list !== undefined) return list.split(',').map(parseAddress)
  const elements = incoming.header('forwarded')?.split(',')
  return elements?.map(element => parseAddress(forwardedParameter(element, 'for') ?? ''))
}

/** A parameter of one element of the `Forwarded` header (RFC 7239). */
export function forwardedParameter(element: string, name: string): string | undefined {
  const pair = element.split(';').find(part => part.trimStart().toLowerCase().startsWith(`${name}=`))
  return pair
    ?.slice(pair.indexOf('=') + 1)
    .replaceAll('"', '')
    .trim()
}

/** Returns the IPv4 address that an IPv6 address such as `::ffff:10.0.0.1` stands for, and any other as it is. */
const unwrapIpv4MappedAddress = (address: string): string =>
  address[0] === ':' ? address.replace(/^::ffff:(?=\d+\.)/, '') : address

/** Parses an IP address and drops its port, which some proxies add and which differs for each connection. */
function parseAddress(entry: string): string | undefined {
  const text = entry.trim().toLowerCase()
  const [, bracketed, withPort] = /^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/.exec(text) ?? []
  const address = unwrapIpv4MappedAddress(bracketed ?? withPort ?? text)
  return isIP(address) === 0 ? undefined : address
}

/** Returns the network that the limits count as one caller. A public IPv6 caller can choose any address of its /64. */
export function networkOf(address: string): string {
  if (!address.includes(':') || isIP(address) !== 6 || isPrivateAddress(address)) return address
  const [head = [], tail = []] = address.split('::').map(half => (half === '' ? [] : half.split(':')))
  const groups = [...head, ...Array.from({ length: 8 - head.length - tail.length }, () => '0'), ...tail]
  const prefix = groups.slice(0, 4).map(group => Number.parseInt(group, 16).toString(16))
  return `${prefix.join(':')}::/64`
}
