// The code of docs/start/existing-application.md, so that the applications run it as it stands there.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../harness/run.ts'

const GUIDE: string = readFileSync(join(root, 'docs/start/existing-application.md'), 'utf8')

export function blockWith(start: string): string {
  const block = GUIDE.split(/^```\w*\n/m).find(text => text.startsWith(start))
  assert.ok(block !== undefined, `the guide has no block that starts with '${start.trim()}'`)
  return block.trim()
}

export const fileOfGuide = (path: string): string => blockWith(`// ${path}\n`)
export const fromGuide = (...paths: string[]): Record<string, string> =>
  Object.fromEntries(paths.map(path => [path, fileOfGuide(path)]))

/** Replaces a passage that must be there, so that a change of the guide cannot silently drop a check. */
export function edited(source: string, passage: string | RegExp, replacement: string): string {
  const result = source.replace(passage, replacement)
  assert.notEqual(result, source, `${passage} is missing from:\n${source}`)
  return result
}
