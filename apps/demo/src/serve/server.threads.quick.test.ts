import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { expect, test } from 'vitest'
import { dataFile } from '../input/airport-names.ts'
import type { Chart } from './chart.ts'
import { PageServer } from './server.ts'

async function statusOf(url: string, headers: Record<string, string> = {}): Promise<number | undefined> {
  const [response] = (await once(get(url, { headers }), 'response')) as [IncomingMessage]
  return response.resume().statusCode
}

test('the page says that the nodes are starting, and cannot be framed', async () => {
  using server = await PageServer.listen({ port: 0, host: undefined })
  const page = await fetch(server.url)
  expect(await page.text()).toContain('Starting the nodes')
  expect(page.headers.get('content-security-policy')).toContain("frame-ancestors 'none'")
  for (const path of ['nothing.ts', 'tsconfig.json', '..%2Fsrc%2Fmain.ts'])
    expect(await statusOf(`${server.url}/${path}`)).toBe(404)
})

test("the page's script is also served as page.js", async () => {
  using server = await PageServer.listen({ port: 0, host: undefined })
  const script = await fetch(`${server.url}/page.js`)
  expect([script.status, script.headers.get('content-type')]).toEqual([200, 'text/javascript'])
})

test('each airport of the bundled flights is on the map', async () => {
  using server = await PageServer.listen({ port: 0, host: undefined })
  const { positions, width, height } = (await (await fetch(`${server.url}/chart.json`)).json()) as Chart
  const flights = JSON.parse(await readFile(dataFile('flights-20k.json'), 'utf8')) as Record<string, string>[]
  const isOnMap = (code: string): boolean => {
    const [x = -1, y = -1] = positions[code] ?? []
    return x > 0 && x < width && y > 0 && y < height
  }
  const codes = new Set(flights.flatMap(flight => [flight['origin']!, flight['destination']!]))
  expect([...codes].filter(code => !isOnMap(code))).toEqual([])
  expect(positions['SFO']![0]).toBeLessThan(positions['JFK']![0])
})

test("a name that is not this machine's is refused, and with --host only for browsers", async () => {
  const [program, browser] = [{ host: 'other.example' }, { host: 'other.example', origin: 'http://other.example' }]
  using local = await PageServer.listen({ port: 0, host: undefined })
  expect(await statusOf(local.url, { host: 'localhost:3000' })).toBe(200)
  expect(await statusOf(local.url, program)).toBe(421)
  using named = await PageServer.listen({ port: 0, host: '127.0.0.1' })
  expect(await statusOf(named.url, program)).toBe(200)
  expect(await statusOf(`${named.url}/api/tower/kill`, browser)).toBe(421)
})

test('a port that is taken is a mistake of the user', async () => {
  using first = await PageServer.listen({ port: 0, host: undefined })
  const port = Number(new URL(first.url).port)
  await expect(PageServer.listen({ port, host: undefined })).rejects.toThrow(`port ${port} is taken`)
})
