// Operators look up in docs/reference/compatibility.md which releases form a cluster.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { RELEASE, troupeVersion } from './release.ts'

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../../../../..', path), 'utf8')

test('docs/reference/compatibility.md lists this release, and the oldest one that it works with', () => {
  const { version } = JSON.parse(read('packages/actors/package.json')) as { version: string }
  const { number, oldest } = RELEASE
  expect(troupeVersion(number)).toBe(version)
  const page = read('docs/reference/compatibility.md')
  expect(page).toContain(`\n| ${version} |`)
  expect(page).toContain(`| | ${number} | ${oldest.version} to ${version} |`)
  expect(page).toMatch(new RegExp(String.raw`\| ${oldest.version} \| [\da-f]{7} \| ${oldest.number} \|`))
})
