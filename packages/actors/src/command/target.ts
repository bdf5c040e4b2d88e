// Reads the name of an actor or a key from the command line, and writes one so that a shell gives it back unchanged.
//
// `GROUP/KEY` is split at its first slash. An actor's id may have slashes too, but only after its `#`. A group with a
// slash or a `#` in its name needs `--key`. Pure.
import { CONTROLS } from '../core/actors/keys.ts'
import type { KeyTarget, Target } from '../inspect/api.ts'
import { labelOf } from '../inspect/format.ts'
import { CommandError, EXIT, type Invocation, type Option } from './command.ts'

export const KEY_OPTION: Readonly<Record<string, Option>> = {
  key: { value: 'KEY', help: 'the key, if the first argument is only the name of its group' },
}

export function parseTarget(name: string, key: string | undefined): Target {
  if (key !== undefined) return { group: name, key }
  const [, group, rest] = /^([^#/]+)\/(.*)$/s.exec(name) ?? []
  return group === undefined ? { actor: name } : { group, key: rest! }
}
/** The actor or key that the first argument names. */
export const targetOf = (call: Invocation): Target => parseTarget(call.args[0]!, call.text('key'))

export function keyOf(call: Invocation): KeyTarget {
  const target = targetOf(call)
  if ('group' in target) return target
  throw new CommandError(EXIT.usage, `'${target.actor}' names no key: write GROUP/KEY`)
}

/** Writes the arguments that name a target, and further ones, for a command that the user may copy. */
export function targetArguments(target: Target, ...more: string[]): string {
  if ('actor' in target || !/[#/]/.test(target.group)) return positionals(labelOf(target), ...more)
  return `--key=${quoted(target.key)} ${positionals(target.group, ...more)}`
}
/** Writes arguments so that none is read as an option. */
export const positionals = (...words: string[]): string =>
  `${words.some(word => word.startsWith('-')) ? '-- ' : ''}${words.map(quoted).join(' ')}`

/** Quotes a word for sh. One with control characters needs the `$'…'` of bash and zsh. */
export function quoted(word: string): string {
  if (/^\w[\w./:@+#-]*$/.test(word)) return word
  if (word.search(CONTROLS) < 0) return `'${word.replaceAll("'", String.raw`'\''`)}'`
  const bytesOf = (char: string): string =>
    Buffer.from(char)
      .toString('hex')
      .replaceAll(/../g, String.raw`\x$&`)
  return `$'${word.replaceAll(/['\\]/g, String.raw`\$&`).replaceAll(CONTROLS, bytesOf)}'`
}
