// Writes the input of the whole programs: a list of real source files, and a log in NDJSON.
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { crc32 } from 'node:zlib'

/** The lock file decides what is in this folder, so each clone has the same files. */
const PACKAGES = join(import.meta.dirname, '../../node_modules/.pnpm')
const MAX_FILE_BYTES = 200_000
const CITIES = ['Berlin', 'Zürich', 'São Paulo', 'Lagos', 'Austin', 'Kraków', 'Oslo', 'Łódź']
const STATUSES = [200, 200, 200, 304, 404, 500]

export function writeInput(folder: string, logLines: number): void {
  const files = [...scriptsIn(PACKAGES)].filter(file => statSync(file).size < MAX_FILE_BYTES)
  const ranks = new Map(files.map(file => [file, crc32(relative(PACKAGES, file))]))
  const shuffled = files.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!)
  writeFileSync(join(folder, 'files.json'), JSON.stringify(shuffled))
  writeFileSync(join(folder, 'log.ndjson'), log(logLines))
}

function* scriptsIn(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) yield* scriptsIn(join(folder, entry.name))
    else if (entry.isFile() && /\.[cm]?js$/.test(entry.name)) yield join(folder, entry.name)
  }
}

function log(length: number): string {
  let seed = 1
  const random = (below: number): number => (seed = (seed * 48_271) % 2_147_483_647) % below
  const entry = (id: number): object => ({
    id,
    at: new Date(1.7e12 + id * 997).toISOString(),
    url: `https://shop.example/items/${random(5_000)}?ref=mail${random(40)}&page=${random(9)}`,
    status: STATUSES[random(STATUSES.length)],
    ms: random(90_000) / 100,
    user: { name: `user${random(100_000)}`, city: CITIES[random(CITIES.length)] },
    agent: `Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/${100 + random(40)}.0`,
  })
  return Array.from({ length }, (_, id) => `${JSON.stringify(entry(id))}\n`).join('')
}
