// What the source text of an `index` function shows: whether it reads the clock, and whether all keys get the same fields.
//
// Invariant: only plain forms are recognized. Any other gets the answer that costs time, and no correctness.
import { childrenOf, type FunctionSource, parseFunction } from '../../fingerprint/function-source.ts'

type SyntaxNode = FunctionSource['root']

export function readsClock(text: string): boolean {
  const source = parseFunction(text)
  return [...(source?.reads ?? [])].some(([node, path]) => {
    const parent = source!.parents.get(node)!
    if (parent.type === 'NewExpression') return path.join() === 'Date' && parent.arguments.length === 0
    return /^(Date\.now|Temporal\.Now)\b/.test(path.join('.'))
  })
}

export function mentions(text: string, name: string): boolean {
  return text.split(/[^\p{IDC}$]+/u).includes(name)
}

/** `fixed`: the function returns one object literal with plain names. `fixed or none`: that, or nothing. */
export function shapeOf(text: string): 'fixed' | 'fixed or none' | 'varying' {
  const root = parseFunction(text)?.root
  if (root === undefined || !('params' in root)) return 'varying'
  const { body } = root
  const results = (body.type === 'BlockStatement' ? returnedIn(body) : [body]).flatMap(branchesOf)
  const [value, ...others] = results.filter(result => !isNothing(result))
  if (value?.type !== 'ObjectExpression' || others.length > 0) return 'varying'
  if (value.properties.some(property => property.type !== 'Property' || property.computed)) return 'varying'
  const mayFallThrough = body.type === 'BlockStatement' && body.body.at(-1)!.type !== 'ReturnStatement'
  return results.length > 1 || mayFallThrough ? 'fixed or none' : 'fixed'
}

function returnedIn(node: SyntaxNode): (SyntaxNode | undefined)[] {
  if (node.type === 'ReturnStatement') return [node.argument ?? undefined]
  return 'params' in node ? [] : childrenOf(node).flatMap(returnedIn)
}

function branchesOf(node: SyntaxNode | undefined): (SyntaxNode | undefined)[] {
  return node?.type === 'ConditionalExpression' ? [node.consequent, node.alternate].flatMap(branchesOf) : [node]
}

function isNothing(node: SyntaxNode | undefined): boolean {
  if (node?.type === 'UnaryExpression') return node.operator === 'void'
  if (node?.type === 'Identifier') return node.name === 'undefined'
  return node === undefined || (node.type === 'Literal' && node.raw === 'null')
}
