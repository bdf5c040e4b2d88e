// Reads test/deferred.txt, which divides the tests of a file between `.ci/run` and `.ci/long deferred`.
//
// Invariant: both commands ask `isDeferred`, so each test runs in one of them, whatever the list says.
import { readFileSync } from 'node:fs'

/** Returns the rules of each file, which are its lines `- TITLE` and `+ TITLE`. */
export function parseRules(text: string): ReadonlyMap<string, readonly string[]> {
  const files = new Map<string, string[]>()
  let rules: string[] = []
  for (const line of text.split(/\r?\n/)) {
    if (/^[-+] /.test(line)) rules.push(line)
    else if (/^[^#]/.test(line)) files.set(line, (rules = files.get(line) ?? []))
  }
  return files
}

export const RULES = parseRules(readFileSync(new URL('../deferred.txt', import.meta.url), 'utf8'))

export function matches(rule: string, title: string): boolean {
  const literals = rule.slice(2).split('*')
  return new RegExp(`^${literals.map(text => text.replaceAll(/\W/g, '\\$&')).join('.*')}$`, 's').test(title)
}

export function isDeferred(rules: readonly string[], title: string): boolean {
  const matching = rules.filter(rule => matches(rule, title))
  return matching.length > 0 && matching.every(rule => rule.startsWith('-'))
}

/** CI need not load such a file. */
export const isWhollyDeferred = (file: string): boolean => RULES.get(file)?.join() === '- *'
