// Parses the text of one function, and finds what it uses from outside.
//
// Invariant: a path may be shorter than what the code reads, and so cover more. It is never longer.
import { type AnyNode, type MemberExpression, type Options, parseExpressionAt, type Property } from 'acorn'

/** A variable or `this`, and then the properties that are read from it: `config.limits.large`. */
export type Path = readonly [root: string, ...properties: string[]]

export interface FunctionSource {
  /** The same for texts that differ only in layout, comments, or the way in which a module runner writes imports. */
  readonly syntax: string
  readonly root: AnyNode
  readonly parents: Map<AnyNode, AnyNode>
  /** The identifiers that declare or use a variable, by its name. */
  readonly variables: Map<string, AnyNode[]>
  /** By the expression, or the property of a pattern, that reads. */
  readonly reads: Map<AnyNode, Path>
  /** What the function assigns or adds to. */
  readonly writes: Path[]
  /** All its names and strings. */
  readonly words: Set<string>
  /** True if it gives some object a named property. */
  buildsRecord: boolean
}

const OPTIONS: Options = {
  ecmaVersion: 'latest',
  allowImportExportEverywhere: true,
  allowSuperOutsideMethod: true,
  checkPrivateFields: false,
}
const LAYOUT_KEYS = new Set(['start', 'end', 'raw', 'shorthand'])
const RUNNERS_IMPORT = /^__vi(te_ssr)?_import_\d+__$/

/** Returns undefined for a native or bound function. */
export function parseFunction(text: string): FunctionSource | undefined {
  const root = parse(`(${text})`) ?? methodIn(parse(`(class { ${text} })`) ?? parse(`({ ${text} })`))
  if (root === undefined) return undefined
  const syntax = JSON.stringify(root, normalized)
  const nodes = descendantsOf(root)
  const parents = new Map(nodes.flatMap(node => childrenOf(node).map(child => [child, node] as const)))
  const identifiers = nodes
    .filter(node => node.type === 'Identifier')
    .filter(node => node !== keyOf(parents.get(node)!))
  const variables = Map.groupBy(identifiers, ({ name }) => name)
  const source: FunctionSource = {
    syntax,
    root,
    parents,
    variables,
    reads: new Map(),
    writes: [],
    words: new Set(),
    buildsRecord: false,
  }
  for (const node of nodes) {
    if (node.type === 'Identifier') source.words.add(node.name)
    else if (node.type === 'Literal') source.words.add(String(node.value))
    else source.buildsRecord ||= setsProperty(node)
  }
  const bound = new Set(declaredIn(root).filter(name => name !== 'this' || root.type === 'ClassExpression'))
  for (const child of childrenOf(root)) if (child !== Reflect.get(root, 'id')) collect(child, bound, source)
  return source
}

function parse(text: string): AnyNode | undefined {
  try {
    return parseExpressionAt(text, 0, OPTIONS)
  } catch {
    return undefined
  }
}

function methodIn(holder: AnyNode | undefined): AnyNode | undefined {
  return holder && descendantsOf(holder).find(({ type }) => type === 'FunctionExpression')
}

function setsProperty(node: AnyNode): boolean {
  if (node.type === 'AssignmentExpression') return node.left.type === 'MemberExpression' && !node.left.computed
  return node.type === 'PropertyDefinition' || (node.type === 'ObjectExpression' && node.properties.length > 0)
}

function normalized(key: string, value: unknown): unknown {
  if (LAYOUT_KEYS.has(key)) return undefined
  if (!isNode(value)) return typeof value === 'bigint' ? String(value) : value
  if (value.type === 'MemberExpression' && value.object.type === 'Identifier' && RUNNERS_IMPORT.test(value.object.name))
    return value.property
  if (value.type === 'SequenceExpression' && value.expressions.slice(0, -1).every(({ type }) => type === 'Literal'))
    return normalized(key, value.expressions.at(-1))
  if (value.type === 'UnaryExpression' && value.operator === 'void' && value.argument.type === 'Literal')
    return { type: 'Identifier', name: 'undefined' }
  return value
}

function collect(node: AnyNode, outer: ReadonlySet<string>, source: FunctionSource): void {
  const declared = declaredIn(node)
  const bound = declared.length === 0 ? outer : new Set([...outer, ...declared])
  const isFree = (path: Path | undefined): path is Path =>
    path !== undefined && path[0] !== 'undefined' && !bound.has(path[0])
  const [read, written] = [pathOf(node), targetOf(node)]
  if (isFree(written)) source.writes.push(written)
  if (read !== undefined) return void (isFree(read) && source.reads.set(node, read))
  if (node.type === 'VariableDeclarator' && node.id.type === 'ObjectPattern' && node.init) {
    const from = pathOf(node.init)
    const names = node.id.properties.map(property => (property.type === 'Property' ? nameOf(property) : undefined))
    if (isFree(from) && names.every(name => name !== undefined)) {
      for (const [at, property] of node.id.properties.entries()) source.reads.set(property, [...from, names[at]!])
      return collect(node.id, bound, source)
    }
  }
  for (const child of childrenOf(node)) if (child !== keyOf(node)) collect(child, bound, source)
}

/** Returns the child that names a property, and so is no variable. */
function keyOf(node: AnyNode): AnyNode | undefined {
  return 'computed' in node && !node.computed ? ('key' in node ? node.key : node.property) : undefined
}

function pathOf(node: AnyNode): Path | undefined {
  if (node.type === 'Identifier') return [node.name]
  if (node.type === 'ThisExpression' || node.type === 'Super') return ['this']
  if (node.type !== 'MemberExpression' || node.object.type === 'Super') return undefined
  const [holder, name] = [pathOf(node.object), nameOf(node)]
  return holder === undefined || name === undefined ? undefined : [...holder, name]
}

export function nameOf(node: MemberExpression | Pick<Property, 'key' | 'computed'>): string | undefined {
  const key = 'key' in node ? node.key : node.property
  if (key.type === 'Literal') return String(key.value)
  if (key.type === 'PrivateIdentifier') return `#${key.name}`
  return key.type === 'Identifier' && !node.computed ? key.name : undefined
}

/** Returns what a node changes. An `add` whose result is used may be arithmetic, and a `set` of one value a copy. */
function targetOf(node: AnyNode): Path | undefined {
  const within = (target: AnyNode): Path | undefined =>
    pathOf(target) ?? (target.type === 'MemberExpression' ? within(target.object) : undefined)
  if (node.type === 'AssignmentExpression') return within(node.left)
  if (node.type === 'UpdateExpression') return within(node.argument)
  const call = node.type === 'ExpressionStatement' ? node.expression : node
  if (call.type !== 'CallExpression' || call.callee.type !== 'MemberExpression') return undefined
  const method = nameOf(call.callee)
  const adds =
    method === 'push' || (method === 'add' && call !== node) || (method === 'set' && call.arguments.length > 1)
  return adds ? within(call.callee.object) : undefined
}

/** Returns the names that a node binds for the code in it. */
function declaredIn(node: AnyNode): string[] {
  if ('params' in node) {
    const implicit = node.type === 'ArrowFunctionExpression' ? [] : ['this', 'arguments']
    return [...implicit, ...node.params.flatMap(namesIn), ...hoistedFrom(node.body)]
  }
  if (node.type.startsWith('Class')) return ['this']
  if (node.type === 'CatchClause') return node.param ? namesIn(node.param) : []
  return childrenOf(node).flatMap(child => (child.type.endsWith('Declaration') ? namesIn(child) : []))
}

function hoistedFrom(node: AnyNode): string[] {
  if (node.type === 'VariableDeclaration') return node.kind === 'var' ? namesIn(node) : []
  return 'params' in node ? [] : childrenOf(node).flatMap(hoistedFrom)
}

/** Returns the names of a declaration or a pattern. */
function namesIn(node: AnyNode): string[] {
  if (node.type === 'Identifier') return [node.name]
  if (node.type === 'AssignmentPattern') return namesIn(node.left)
  if (node.type === 'Property') return namesIn(node.value)
  return 'id' in node ? namesIn(node.id!) : childrenOf(node).flatMap(namesIn)
}

const isNode = (value: unknown): value is AnyNode => typeof (value as Partial<AnyNode> | null)?.type === 'string'
export const childrenOf = (node: AnyNode): AnyNode[] => Object.values(node).flat().filter(isNode)
export const descendantsOf = (node: AnyNode): AnyNode[] => [node, ...childrenOf(node).flatMap(descendantsOf)]
