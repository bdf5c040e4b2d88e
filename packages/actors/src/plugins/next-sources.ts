// Detects that `next start` would mix versions: routes run the build, but threads load the sources as they are now.
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { isInstalled, SCRIPT } from '../runtime/modules/application-files.ts'

const RECORD = 'troupe-sources.json'

/** A checkout may have other line endings than the machine that has built. */
const hashOf = (path: string): string => hash('sha1', readFileSync(path, 'utf8').replaceAll('\r', ''))

export function recordSources(root: string, distDir: string, paths: readonly string[]): void {
  const sources = paths.filter(path => SCRIPT.test(path) && !isInstalled(path))
  mkdirSync(distDir, { recursive: true })
  writeFileSync(join(distDir, RECORD), JSON.stringify(sources.map(path => [relative(root, path), hashOf(path)])))
}

let hasWarned = false

export function warnOfEditedSources(root: string, distDir: string): void {
  if (hasWarned || !existsSync(join(distDir, RECORD))) return
  const sources = JSON.parse(readFileSync(join(distDir, RECORD), 'utf8')) as [file: string, hash: string][]
  const edited = sources.find(([file, built]) => existsSync(join(root, file)) && hashOf(join(root, file)) !== built)
  if (edited === undefined) return
  hasWarned = true
  const text = `${edited[0]} has changed since the build, so handlers run other code than routes. Run 'next build' again`
  process.emitWarning(text, 'TroupeWarning')
}
