// Readers copy node options from guides and examples, so none may allow a second cluster.
import { expect, test } from 'vitest'
import { treeOf } from '../tools/house.ts'

const COPIED = /^(README\.md|docs\/(?!reference\/api|site)|packages\/\w+\/(README\.md|template\/))/
/** An object literal, with at most one level of braces inside. */
const NODE_OPTIONS = /\bnode(?::| =) (\{(?:[^{}]|\{[^{}]*\})*\})/g

/** Returns the `node` options in a text that have `join` or `over`, and no `expect` above half of their nodes. */
function unsafeOptions(text: string): string[] {
  const all = [...text.matchAll(NODE_OPTIONS)].map(([, options]) => options!)
  return all.filter(options => {
    if (!/\b(join|over)(:|,| \})/.test(options)) return false
    const listed = /\bjoin: \[([^\]]+)\]/.exec(options)?.[1]!.split(',')
    const nodes = listed === undefined ? 1 : Math.max(2, listed.length)
    return Number(/\bexpect: (\d+)/.exec(options)?.[1] ?? 0) <= nodes / 2
  })
}

test('every guide and example with join or over sets expect to more than half of its nodes', () => {
  const files = [...treeOf()].filter(([path]) => COPIED.test(path))
  expect(files.map(([path]) => path)).toContain('docs/operate/kubernetes.md')
  expect(files.flatMap(([path, text]) => unsafeOptions(text).map(options => `${path}: ${options}`))).toEqual([])
})

test.each([
  "node: { join: ['a', 'b', 'c'] }",
  "node: { join: ['a', 'b', 'c', 'd'], expect: 2 }",
  "node: { join: ['tcp://shop:4000'], expect: 1, tls: { key } }",
  'const node = { name, over: nats({ servers }) }',
  'node: { name, over }',
])('the check of expect finds %s', text => {
  expect(unsafeOptions(text)).toHaveLength(1)
})
