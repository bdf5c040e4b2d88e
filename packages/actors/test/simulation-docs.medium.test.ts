// The code of the guides to testing, as it stands: each fence of TypeScript is a test file, whose tests run here.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'

const folder = mkdtempSync(join(import.meta.dirname, '.readme-testing-'))
afterAll(() => rmSync(folder, { recursive: true }))

describe.each(['actors', 'clusters'])('docs/testing/%s.md', page => {
  const text = readFileSync(new URL(`../../../docs/testing/${page}.md`, import.meta.url), 'utf8')
  const fences = [...text.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code]) => code!)

  test('has code', () => expect(fences.length).toBeGreaterThan(1))
  for (const [i, code] of fences.entries()) {
    const file = join(folder, `${page}-${i}.ts`)
    writeFileSync(file, code)
    describe(`its fence ${i + 1}`, async () => void (await import(pathToFileURL(file).href)))
  }
})
