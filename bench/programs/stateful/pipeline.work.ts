// The stages' work, the same for all versions.
import { hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { scatter } from './member.ts'

export interface Hit {
  readonly time: number
  readonly customer: string
  readonly visitor: string
  readonly route: string
  readonly campaign: string | null
  readonly mobile: boolean
  readonly status: number
  readonly bytes: number
}
export type Totals = Map<string, { hits: number; errors: number; bytes: number; marks: number; last: number }>

const PAGES = ['orders', 'products', 'carts', 'users', 'reviews']
const AGENTS = [
  'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0',
  'Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148',
]

export function logLine(n: number): string {
  const random = scatter(n)
  return JSON.stringify({
    time: new Date(1_750_000_000_000 + n * 37).toISOString(),
    customer: `customer-${random % 997}`,
    client: { address: `192.0.2.${random % 251}`, agent: AGENTS[n % 2] },
    method: n % 7 === 0 ? 'POST' : 'GET',
    url: `https://shop.example/${PAGES[random % 5]}/${random % 9973}?page=${n % 9}${n % 3 ? '' : '&campaign=spring'}`,
    status: random % 41 === 0 ? 500 : 200,
    bytes: random % 50_021,
  })
}

export const linesOf = (file: string): AsyncIterable<string> => createInterface({ input: createReadStream(file) })

/** The lines of each 64 KiB of the file. */
export async function* batchesOf(file: string): AsyncGenerator<string[]> {
  let rest = ''
  for await (const chunk of createReadStream(file, 'utf8')) {
    const lines = (rest + chunk).split('\n')
    rest = lines.pop()!
    yield lines
  }
}

export function parse(line: string): Hit {
  const { time, customer, client, method, url, status, bytes } = JSON.parse(line)
  const { pathname, searchParams } = new URL(url)
  return {
    time: Date.parse(time),
    customer,
    visitor: hash('sha256', client.address + client.agent).slice(0, 16),
    route: `${method} ${pathname.replace(/\d+/g, ':id')}`,
    campaign: searchParams.get('campaign'),
    mobile: /Mobile|Android/.test(client.agent),
    status,
    bytes,
  }
}

export function add(totals: Totals, hit: Hit): void {
  const key = `${hit.customer} ${hit.route}`
  let total = totals.get(key)
  if (!total) totals.set(key, (total = { hits: 0, errors: 0, bytes: 0, marks: 0, last: 0 }))
  total.hits++
  total.errors += Number(hit.status >= 500)
  total.bytes += hit.bytes
  total.marks += hit.visitor.charCodeAt(0) + Number(hit.mobile) + Number(hit.campaign !== null)
  total.last = Math.max(total.last, hit.time)
}

export const digest = (totals: Totals): string =>
  hash(
    'md5',
    [...totals]
      .map(one => JSON.stringify(one))
      .sort()
      .join(),
  )
