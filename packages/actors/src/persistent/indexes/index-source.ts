// What the source text of an `index` function shows: whether it reads the clock, and whether all
// keys get the same fields.
//
// Invariant: only plain forms are recognized. Any other gets the answer that costs time, and no correctness.

const COMMENT_OR_TEXT = /\/\/.*|\/\*[^]*?\*\/|(['"`])(?:\\[^]|(?!\1)[^\\])*\1/g
const REGEXP_START = /(?:[(,:=&|?!>[]|return)\s*\//

export function readsClock(source: string): boolean {
  return /\bDate\.now\(|\bnew Date\b(?!\(\s*[^\s)])|\bTemporal\.Now\b/.test(codeOf(source) ?? '')
}

export function mentions(source: string, name: string): boolean {
  return source.split(/[^\p{IDC}$]+/u).includes(name)
}

/** `fixed`: the function returns one object literal with plain names. `fixed or none`: that, or nothing. */
export function shapeOf(source: string): 'fixed' | 'fixed or none' | 'varying' {
  const results = resultsOf(codeOf(source) ?? '').flatMap(branchesOf)
  const values = results.filter(result => !/^(undefined|void 0|null|)$/.test(result))
  if (values.length !== 1 || !isPlainLiteral(values[0]!)) return 'varying'
  return results.length === 1 ? 'fixed' : 'fixed or none'
}

/** Returns the expressions that a function may return. */
function resultsOf(code: string): string[] {
  const head = /^[^{]*?(=>|(?=\{))/.exec(outline(code))?.[0] ?? ''
  const body = code.slice(head.length).trim()
  if (!body.startsWith('{')) return [body]
  const returned = Array.from(body.matchAll(/\breturn\b/g), ({ 0: keyword, index }) => {
    const rest = body.slice(index + keyword.length, -1)
    return rest.slice(0, outline(rest).search(/;|\n(?!\s*[^\w\s}])|$/))
  })
  return /\b(if|switch|for|while|try)\b/.test(body) ? [...returned, 'undefined'] : returned
}

function branchesOf(expression: string): string[] {
  const text = expression.trim()
  const outer = outline(text)
  if (/^\( *\)$/.test(outer)) return branchesOf(text.slice(1, -1))
  const branches = /^[^:]*\?([^?:]*):([^?:]*)$/d.exec(outer)?.indices!.slice(1)
  return branches?.flatMap(range => branchesOf(text.slice(...range!))) ?? [text]
}

function isPlainLiteral(expression: string): boolean {
  return /^\{ *\}$/.test(outline(expression)) && !/(^|,)\s*[[.]/.test(outline(expression.slice(1, -1)))
}

/** Replaces all that stands in brackets by spaces. */
function outline(code: string): string {
  let depth = 0
  return code.replaceAll(/[^]/g, char => {
    if (')]}'.includes(char)) depth--
    const isOuter = depth <= 0
    if ('([{'.includes(char)) depth++
    return isOuter ? char : ' '
  })
}

/** Drops comments and the text of strings. Undefined if that takes a parser, as for a regular expression. */
function codeOf(source: string): string | undefined {
  const code = source.replaceAll(COMMENT_OR_TEXT, (text, quote?: string) => {
    if (quote !== '`') return quote === undefined ? ' ' : '0'
    const inserted = Array.from(text.matchAll(/\$\{(?:([^{}]*)\})?/g), ([, expression]) => expression ?? '`')
    return `(${inserted.join('+')})`
  })
  return code.includes('`') || REGEXP_START.test(code) ? undefined : code
}
