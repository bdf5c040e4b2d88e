// Holds the tree to the steps of a release in CONTRIBUTING.md.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nextVersionFor, RELEASE, supports, troupeVersion } from './release.ts'

const root = join(import.meta.dirname, '../../../../..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

test('docs/reference/compatibility.md lists this release, and the oldest one that it works with', () => {
  const { version } = JSON.parse(read('packages/actors/package.json')) as { version: string }
  const { number, oldest } = RELEASE
  expect(troupeVersion(number)).toBe(version)
  const page = read('docs/reference/compatibility.md')
  expect(page).toContain(`\n| ${version} |`)
  expect(page).toContain(`| | ${number} | ${oldest.version} to ${version} |`)
  expect(page).toMatch(new RegExp(String.raw`\| ${oldest.version} \| [\da-f]{7} \| ${oldest.number} \|`))
})

test('only the previous release is admitted', () => {
  expect(RELEASE.oldest).toEqual({ number: RELEASE.number - 1, version: troupeVersion(RELEASE.number - 1) })
})

test('no source tests a feature that every admitted node has', () => {
  const sources = globSync('{packages,apps}/*/src/**/*.ts', { cwd: root }).filter(path => !path.endsWith('.test.ts'))
  const featuresIn = (text: string): string[] =>
    Array.from(text.matchAll(/\bsupports\([^']*?, '(\w+)'\)/g), ([, feature]) => feature!)
  expect(featuresIn("supports(nodes.releaseOf(thread), 'sample')")).toEqual(['sample'])
  const tested = sources.flatMap(path => featuresIn(read(path)).map(feature => ({ path, feature })))
  expect(tested.filter(({ feature }) => supports(RELEASE.oldest.number, feature as never))).toEqual([])
})

test.each([
  [0, '0.1.0'],
  [8, '0.3.0'],
  [9, '0.7.0'],
  [12, '0.7.0'],
  [13, '0.8.0'],
  [14, '0.9.0'],
])('a node of protocol %i is upgraded to %s next', (release, version) => {
  expect(nextVersionFor(release)).toBe(version)
})
