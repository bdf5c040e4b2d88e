// The work of the programs lint and ast.
import { readFileSync } from 'node:fs'
import { type Node, parse } from 'acorn'

interface Finding {
  rule: string
  at: number
}

export function treeOf(file: string): Node | null {
  try {
    return parse(readFileSync(file, 'utf8'), {
      ecmaVersion: 'latest',
      sourceType: 'module',
      allowReturnOutsideFunction: true,
    })
  } catch {
    return null
  }
}
export function findingsIn(value: unknown, found: Finding[] = []): Finding[] {
  if (value === null || typeof value !== 'object') return found
  const node = value as Node & { kind?: string; operator?: string }
  if (node.kind === 'var') found.push({ rule: 'no-var', at: node.start })
  if (node.operator === '==') found.push({ rule: 'eqeqeq', at: node.start })
  for (const child of Array.isArray(node) ? node : Object.values(node)) findingsIn(child, found)
  return found
}
export const lint = (file: string): Finding[] => findingsIn(treeOf(file))
export const sumOf = (found: Finding[]): number => found.reduce((sum, { at }) => sum + at, found.length)
