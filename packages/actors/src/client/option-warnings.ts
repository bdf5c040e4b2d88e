// Warns of misspelt and mistyped options, in calls that ignore them and so cannot throw without breaking released programs.
// Pages load this file too.

/** For each option, the results of `typeof` that it may have, such as `'string or object'`, or `'any'`. */
type OptionTypes<Options> = { readonly [Name in Exclude<keyof Options, `~${string}`>]-?: string }

const MAX_WARNINGS = 100
const warned = new Set<string>()

/**
 * Warns, once, of each option that `types` does not list or that has another type: `warnOfOptions('copies', options, { within:
 * 'number' })`. Any option may be undefined or null.
 */
export function warnOfOptions<Options extends object>(
  call: string,
  options: Options | undefined,
  types: NoInfer<OptionTypes<Options>>,
): void {
  if (typeof options !== 'object') return
  for (const name in options) {
    const wanted = (types as Record<string, unknown>)[name]
    const type = typeof (options[name] ?? undefined)
    const isKnown = typeof wanted === 'string'
    if (type === 'undefined' || name[0] === '~' || (isKnown && (wanted === 'any' || wanted.includes(type)))) continue
    const text = isKnown
      ? `${call}: ${name} must be of type ${wanted}, not ${type}`
      : `${call}: there is no option ${JSON.stringify(name)}; there are ${Object.keys(types).join(', ')}`
    warnOnce(text)
  }
}

/** For a mistake in a program's declarations, which belong to no system that could log it. */
export function warnOnce(text: string): void {
  if (warned.has(text) || warned.size >= MAX_WARNINGS) return
  warned.add(text)
  console.warn(`TroupeWarning: ${text}`)
}
