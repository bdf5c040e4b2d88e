// The work of the program ndjson.
import { createReadStream } from 'node:fs'
import { input } from './program.ts'

export interface Row {
  id: number
  hour: number
  path: string
  ref: string
  city: string
  ms: number
}

/** The file in batches of some 250 lines. */
export async function* batches(): AsyncGenerator<string[]> {
  let rest = ''
  for await (const chunk of createReadStream(input('log.ndjson'), 'utf8')) {
    const lines = (rest + chunk).split('\n')
    rest = lines.pop()!
    yield lines
  }
}
export function rowsOf(lines: string[]): Row[] {
  return lines
    .map(line => JSON.parse(line))
    .filter(({ status }) => status < 500)
    .map(({ id, at, url, user, ms }) => {
      const { pathname, searchParams } = new URL(url)
      return {
        id,
        hour: new Date(at).getUTCHours(),
        path: pathname,
        ref: searchParams.get('ref')!,
        city: user.city,
        ms,
      }
    })
}
const totals = new Map<string, number>()
export function add(rows: Row[]): void {
  for (const { id, hour, path, ref, city, ms } of rows)
    totals.set(city, (totals.get(city) ?? 0) + id + hour + path.length + ref.length + Math.round(ms))
}
export const summary = (): string => [...totals].map(String).toSorted().join()
