// The check of an options object, which every function that takes options calls. Pages load this file too.
//
// Invariants:
// - An unknown or invalid option throws InvalidCall. The message names the call, the option and what is valid.
// - An option whose value is `undefined` is absent. A name that starts with `~` is one of Troupe's own, and passes.
// - Only what a program passes is checked here. Options that were stored, or that another node has sent, are not.
import { InvalidCall } from './refusal.ts'

/** For each type of option, the text that completes "it must be" in an error message. */
const OPTION_TYPE_DESCRIPTIONS = {
  any: 'anything',
  boolean: 'true or false',
  string: 'a string',
  name: 'a string that is not empty',
  function: 'a function',
  object: 'an object',
  array: 'an array',
  signal: 'an AbortSignal',
  number: 'a number, 0 or more',
  ms: 'a number of ms, 0 or more',
  positive: 'a number above 0',
  whole: 'a whole number, 0 or more',
  count: 'a whole number, 1 or more',
}

/** What an option accepts: a type of value, or a list of the valid values. Each numeric type allows Infinity. */
type OptionRule = keyof typeof OPTION_TYPE_DESCRIPTIONS | readonly unknown[]
/** A validation rule for each option. Rules on the prototype apply too, but error messages do not list them. */
export type OptionRules<Options> = { readonly [Name in Exclude<keyof Options, `~${string}`>]-?: OptionRule }

/**
 * Throws InvalidCall for an unknown or invalid option: `checkOptions('stop', options, { drain: 'boolean' })`. Given a
 * list of names instead of rules, it leaves the values to the caller.
 */
export function checkOptions<Options extends object>(
  call: string,
  options: Options,
  rules: NoInfer<OptionRules<Options>> | readonly string[],
): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options) || options instanceof Promise)
    throw new InvalidCall(
      `${call}: pass an object with ${optionNamesIn(rules).join(', ')}, and not ${describeValue(options)}`,
    )
  const isList = Array.isArray(rules)
  for (const name in options) {
    const value: unknown = options[name]
    if (value === undefined || name[0] === '~' || (isList && rules.includes(name))) continue
    const rule = isList ? undefined : (rules as Record<string, OptionRule>)[name]
    if (typeof rule === 'string') {
      if (!isOfOptionType(value, rule)) throw invalidOption(call, name, value, OPTION_TYPE_DESCRIPTIONS[rule])
    } else if (!Array.isArray(rule)) {
      throw unknownOption(call, name, optionNamesIn(rules))
    } else if (!rule.includes(value)) {
      throw invalidOption(call, name, value, `one of ${rule.join(', ')}`)
    }
  }
}

function isOfOptionType(value: unknown, kind: keyof typeof OPTION_TYPE_DESCRIPTIONS): boolean {
  switch (kind) {
    case 'any':
      return true
    case 'boolean':
    case 'string':
    case 'function':
      return typeof value === kind
    case 'name':
      return typeof value === 'string' && value !== ''
    case 'object':
      return typeof value === 'object' && value !== null && !Array.isArray(value)
    case 'array':
      return Array.isArray(value)
    case 'signal':
      return typeof (value as AbortSignal | null)?.addEventListener === 'function'
    case 'number':
    case 'ms':
      return typeof value === 'number' && value >= 0
    case 'positive':
      return typeof value === 'number' && value > 0
    case 'whole':
    case 'count':
      return typeof value === 'number' && Math.floor(value) === value && value >= (kind === 'whole' ? 0 : 1)
    default:
      return kind satisfies never
  }
}

const optionNamesIn = (rules: object): readonly string[] => (Array.isArray(rules) ? rules : Object.keys(rules))

/** Builds the error for an invalid option. `wanted` completes the sentence "it must be". */
export function invalidOption(call: string, name: string, value: unknown, wanted: string): InvalidCall {
  return new InvalidCall(`${call}: ${name} is ${describeValue(value)}; it must be ${wanted}`)
}

function unknownOption(call: string, name: string, known: readonly string[]): InvalidCall {
  if (name === 'aborted' && known.includes('signal'))
    return new InvalidCall(`${call}: pass the signal as an option: { signal }`)
  const meant = nearestKnownName(name, known)
  const hint = meant === undefined ? '' : ` (did you mean '${meant}'?)`
  return new InvalidCall(`${call}: there is no option '${name}'${hint}; there are ${known.join(', ') || 'none'}`)
}

/** Returns the option name closest to a misspelt one, unless more than half of it would have to change. */
function nearestKnownName(name: string, known: readonly string[]): string | undefined {
  const candidates = known.flatMap(other => {
    const [a, b] = [name.toLowerCase(), other.toLowerCase()]
    // A missing or added prefix or suffix, as in `maxMoves` for `moves`, ranks between one edit and two.
    const isAffixed = a.length > 2 && b.length > 2 && (a.includes(b) || b.includes(a))
    const edits = Math.min(editDistance(a, b), isAffixed ? 1.5 : Infinity)
    return edits <= b.length / 2 ? [{ other, edits }] : []
  })
  return candidates.sort((a, b) => a.edits - b.edits)[0]?.other
}

/** The Levenshtein distance: how many letters must be added, removed or replaced to turn `from` into `to`. */
function editDistance(from: string, to: string): number {
  let above = Array.from({ length: to.length + 1 }, (_, j) => j)
  for (let i = 0; i < from.length; i++) {
    const row = [i + 1]
    for (let j = 0; j < to.length; j++)
      row.push(Math.min(row[j]! + 1, above[j + 1]! + 1, above[j]! + (from[i] === to[j] ? 0 : 1)))
    above = row
  }
  return above[to.length]!
}

/** Describes an invalid argument for an error message. */
export function describeValue(value: unknown): string {
  switch (typeof value) {
    case 'function':
      return `the function ${value.name || 'without a name'}`
    case 'object':
      if (value instanceof Promise) return 'a promise'
      return value === null ? 'null' : 'an object'
    case 'string':
      if (/-----BEGIN|password\s*=/i.test(value)) return 'a string that may hold a secret'
      return `the string '${withoutLogin(value)}'`
    case 'symbol':
      return 'a symbol'
    default:
      return String(value)
  }
}

/** Hides the user and password of a URL: errors end up in logs. */
function withoutLogin(text: string): string {
  const [start, end] = [text.indexOf('://') + '://'.length, text.lastIndexOf('@')]
  return text.includes('://') && end > start ? `${text.slice(0, start)}***${text.slice(end)}` : text
}
