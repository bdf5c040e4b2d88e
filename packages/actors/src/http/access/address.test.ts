import { expect, test } from 'vitest'
import { callerAddress, networkOf } from './address.ts'
import { WebIncoming } from '../incoming.ts'

const via = (list: string) => ({ 'x-forwarded-for': list })

test.each<[string, string | undefined, Record<string, string>, number | undefined, string | undefined]>([
  ['a direct caller cannot choose its address', '203.0.113.1', via('192.0.2.1'), undefined, '203.0.113.1'],
  ['nor can one behind a proxy', '10.0.0.1', via('192.0.2.1, 203.0.113.1, 10.0.0.2'), undefined, '203.0.113.1'],
  ['callers in a private network differ', '::ffff:10.0.0.1', via('192.168.1.7, 10.0.0.2'), undefined, '192.168.1.7'],
  ['a proxy in the shared address space', '100.64.0.1', via('203.0.113.1:5678'), undefined, '203.0.113.1'],
  ['text that is no address', '10.0.0.1', via('192.0.2.1, anything, 10.0.0.2'), undefined, '10.0.0.2'],
  ['X-Real-IP', '127.0.0.1', { 'x-real-ip': '203.0.113.1' }, undefined, '203.0.113.1'],
  ['Forwarded', '::1', { forwarded: 'proto=https;For="[2001:db8::1]:443"' }, undefined, '2001:db8::1'],
  ['a framework that only sets the header', undefined, via('203.0.113.1'), undefined, '203.0.113.1'],
  ['nothing known', undefined, {}, undefined, undefined],
  ['no proxies', '10.0.0.1', via('192.0.2.1'), 0, '10.0.0.1'],
  ['one proxy', '10.0.0.1', via('192.0.2.1, 192.168.1.7'), 1, '192.168.1.7'],
  ['two public proxies', '198.51.100.1', via('192.0.2.1, 203.0.113.1, 198.51.100.2'), 2, '203.0.113.1'],
])('%s', (_, hostname, headers, proxies, expected) => {
  const incoming = new WebIncoming(new Request('http://localhost/', { headers }), { remoteAddr: { hostname } })
  expect(callerAddress(incoming, proxies)).toBe(expected)
})

test('a peer counts as a proxy exactly if its address is in a private network', () => {
  const isProxy = (hostname: string): boolean => {
    const request = new Request('http://localhost/', { headers: via('203.0.113.1') })
    return callerAddress(new WebIncoming(request, { remoteAddr: { hostname } }), undefined) === '203.0.113.1'
  }
  const inside =
    `127.255.0.1 10.255.255.255 172.16.0.0 172.31.255.255 192.168.0.0 169.254.0.1 100.64.0.0 100.127.255.255
    ::1 fc00::1 fdff::1 fe80::1%eth0 ::ffff:172.16.0.1 ::ffff:a00:1`.split(/\s+/)
  const outside = `128.0.0.1 11.0.0.0 172.15.255.255 172.32.0.0 192.169.0.0 169.255.0.1 100.63.255.255 100.128.0.0
    ::2 fbff::1 fe00::1 fec0::1 2001:db8::1 ::ffff:172.32.0.1 cluster/node`.split(/\s+/)
  expect([...inside, ...outside].filter(isProxy)).toEqual(inside)
})

test('the addresses of one IPv6 network count as one caller', () => {
  expect(networkOf('2001:db8::1')).toBe(networkOf('2001:0db8:0:0:a:b:c:d'))
  expect(networkOf('2001:db8::1')).not.toBe(networkOf('2001:db8:0:1::1'))
  expect(networkOf('fd00::1')).not.toBe(networkOf('fd00::2'))
})
