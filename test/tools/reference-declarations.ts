// What the packages export, read from their source for the API reference.
//
// The syntax tree says which members there are and how they are called; the comment in front of each says what it does.
// A public name or member without a comment is an error. Only syntax is read and no types are inferred, so that the test
// that compares the pages takes a moment.
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseAst } from 'vitest/node'
import { root } from '../harness/run.ts'

interface Syntax {
  readonly type: string
  readonly start: number
  readonly end: number
  /** They differ by type, and each is used where its type is known. */
  readonly [field: string]: any
}
export interface Source {
  readonly path: string
  readonly text: string
  readonly body: readonly Syntax[]
}
/** Something with a name, where it is declared. */
interface Found {
  readonly source: Source
  readonly node: Syntax
  /** Where its comment ends. */
  readonly at: number
}
interface Doc {
  readonly text: string
  readonly usual: string
}
export interface Row {
  readonly name: string
  readonly type: string
  readonly doc: Doc
}

const sources = new Map<string, Source>()
export function sourceOf(path: string): Source {
  let source = sources.get(path)
  if (source === undefined) {
    const text = readFileSync(path, 'utf8')
    // oxlint-disable-next-line typescript/no-deprecated -- its successor is not among what Vitest gives
    source = { path, text, body: parseAst(text, { lang: 'ts' }).body as unknown as Syntax[] }
    sources.set(path, source)
  }
  return source
}

/** The source of an entry: `actors`, or `actors/testing`. */
export function entryOf(of: string): Source {
  const [folder, entry] = of.split('/') as [string, string?]
  const { exports } = JSON.parse(readFileSync(join(root, 'packages', folder, 'package.json'), 'utf8'))
  return sourceOf(join(root, 'packages', folder, exports[entry === undefined ? '.' : `./${entry}`].default))
}

/** Types whose members are not repeated where another one extends them: its comment says so. */
const KNOWN = new Set(['NodeOptions', 'System', 'SystemOptions', 'SimulationOptions'])

/** All names that a package's main entry exports. */
export function exportsOf(of: string): string[] {
  return entryOf(of).body.flatMap(node => {
    if (node.type !== 'ExportNamedDeclaration') return []
    return node['declaration']?.id?.name ?? node['specifiers'].map((one: Syntax) => one['exported'].name)
  })
}

/** Follows a name through imports and exports to its declaration. */
export function find(source: Source, name: string): Found {
  for (const node of source.body) {
    const declared = node['declaration'] ?? node
    const own = declared.id?.name ?? declared.declarations?.[0]?.id.name
    if (own === name) return { source, node: declared, at: node.start }
  }
  for (const node of source.body) {
    const specifier = node['source']?.value as unknown
    if (typeof specifier !== 'string' || !/^(\.|@troupe\/)/.test(specifier)) continue
    const one = node['specifiers']?.find((each: Syntax) => (each['exported'] ?? each['local']).name === name)
    if (one === undefined) continue
    const isOurs = specifier.startsWith('.')
    const from = isOurs ? sourceOf(join(dirname(source.path), specifier)) : entryOf(specifier.slice('@troupe/'.length))
    return find(from, (one['imported'] ?? one['local']).name)
  }
  throw new Error(`${source.path}: there is no declaration of '${name}'`)
}

/** The comment that ends right before a place. */
export function docAt({ text, path }: Source, at: number, what: string): Doc {
  const before = text
    .slice(0, at)
    .replace(/(\n *\/\/.*)+\s*$/, '')
    .trimEnd()
  const begin = before.endsWith('*/') ? before.lastIndexOf('/**') : -1
  if (begin < 0) throw new Error(`${path}: '${what}' is public and needs a comment /** … */ that says what it is`)
  const lines = before.slice(begin + 3, -2).split('\n')
  const whole = lines.map(line => line.replace(/^\s*\* ?/, '')).join('\n')
  const [said = '', ...tags] = whole.split(/\s@(?=default\b|throws\b)/)
  const usual = tags.find(tag => tag.startsWith('default ')) ?? ''
  const paragraphs = said.trim().split(/\n\s*\n/)
  if (said.trim() === '') throw new Error(`${path}: the comment of '${what}' does not say what it is`)
  return {
    text: paragraphs
      .map(one => (one.startsWith('    ') ? '' : one.replaceAll(/\s+/g, ' ').trim()))
      .join('\n\n')
      .trim(),
    usual: usual.slice('default '.length).replaceAll(/\s+/g, ' ').trim(),
  }
}

const plain = (text: string) =>
  text
    .replaceAll(/\/\*[^]*?\*\//g, '')
    .replaceAll(/\breadonly (?=[\w[{('])/g, '')
    .replaceAll(/\s+/g, ' ')
    .replace(/^([^(]*?) & \{.*/, '$1')
    .trim()
const typeOf = ({ text }: Source, annotation: Syntax | null | undefined): string =>
  annotation ? plain(text.slice(annotation['typeAnnotation'].start, annotation['typeAnnotation'].end)) : ''

/** `{ actor, from, to }` for an object, whose fields' types are in the source; any other type as it is written. */
function shortType(source: Source, annotation: Syntax | null | undefined): string {
  const type = annotation?.['typeAnnotation'] as Syntax | undefined
  return type?.type === 'TSTypeLiteral'
    ? fieldsOf(type['members'])
    : typeOf(source, annotation).replace(/ \| undefined$/, '')
}
const fieldsOf = (members: readonly Syntax[]) =>
  `{ ${members.map(one => `${one['key'].name}${one['optional'] ? '?' : ''}`).join(', ')} }`

/** The names of the fields of an object type, with `?` behind optional ones. A union gives one text. */
export function fieldNames(source: Source, type: Syntax): string[] {
  const inherited = (name: string): string[] => {
    const found = find(source, name)
    return fieldNames(found.source, found.node['typeAnnotation'] ?? found.node)
  }
  const own = (members: readonly Syntax[]): string[] =>
    members.map(one => `${one['key'].name}${one['optional'] ? '?' : ''}`)
  switch (type.type) {
    case 'TSTypeLiteral':
      return own(type['members'])
    case 'TSInterfaceDeclaration':
      return [
        ...own(type['body'].body),
        ...(type['extends'] as Syntax[]).flatMap(base => inherited(base['expression'].name)),
      ]
    case 'TSIntersectionType':
      return (type['types'] as Syntax[]).flatMap(one => fieldNames(source, one))
    case 'TSUnionType':
      return [(type['types'] as Syntax[]).map(one => `{ ${fieldNames(source, one).join(', ')} }`).join(' | ')]
    case 'TSIndexedAccessType':
      return fieldNames(source, indexedType(source, type))
    default:
      return type['typeName'].name === 'Readonly' ? [] : inherited(type['typeName'].name)
  }
}

/** The type that an expression such as `Actions['drain']['input']` stands for. */
function indexedType(source: Source, { objectType, indexType }: Syntax): Syntax {
  const members: Syntax[] =
    objectType.type === 'TSIndexedAccessType'
      ? indexedType(source, objectType)['members']
      : find(source, objectType.typeName.name).node['body'].body
  return members.find(one => one['key'].name === indexType.literal.value)!['typeAnnotation'].typeAnnotation
}

function parameters(params: readonly Syntax[]): string {
  const names = params.map(param => {
    if (param.type === 'RestElement') return `...${param['argument'].name}`.replace('...options', 'options?')
    const inner = param.type === 'AssignmentPattern' ? param['left'] : param
    const isOptional = param.type === 'AssignmentPattern' || param['optional']
    return `${inner.name ?? 'options'}${isOptional ? '?' : ''}`
  })
  return `(${names.filter(name => name !== 'this').join(', ')})`
}

/** The members of an interface or class, with those that it extends. */
export function membersOf({ source, node }: Found): Row[] {
  const members = (node['body']?.body ?? []) as Syntax[]
  // of several ways to call a method the first one has the comment
  const firsts = members.filter(
    (one, at) => one['key']?.name === undefined || one['key'].name !== members[at - 1]?.['key']?.name,
  )
  const rows = firsts.flatMap(member => rowOf(source, member, node['id'].name))
  const bases = ((node['extends'] ?? []) as Syntax[]).flatMap(base => {
    const name = base['expression'].name as string
    if (name.startsWith('Async')) return []
    const [first, left] = (base['typeArguments']?.params ?? []) as Syntax[]
    if (name === 'Pick') {
      const picked = ((left!['types'] ?? [left]) as Syntax[]).map(one => `${one['literal'].value}(`)
      return membersOf(find(source, first!['typeName'].name)).filter(row =>
        picked.some(one => row.name.startsWith(one)),
      )
    }
    const isOmit = name === 'Omit'
    if (KNOWN.has(isOmit ? first!['typeName'].name : name)) return []
    const inherited = membersOf(find(source, isOmit ? first!['typeName'].name : name))
    return isOmit ? inherited.filter(row => !row.name.startsWith(`${left!['literal'].value}(`)) : inherited
  })
  const own = new Set(rows.map((row: Row) => row.name))
  return [...rows, ...bases.filter(row => !own.has(row.name))]
}

function rowOf(source: Source, member: Syntax, of: string): Row[] {
  const { key, value } = member
  const isHidden = key?.type !== 'Identifier' || member['computed'] || member['override']
  if (isHidden || ['constructor', 'toString'].includes(key.name)) return []
  const doc = docAt(source, member.start, `${of}.${key.name}`)
  const isCall =
    member.type === 'TSMethodSignature' || (member.type === 'MethodDefinition' && member['kind'] === 'method')
  if (isCall) {
    const call = (value ?? member) as Syntax
    return [{ name: `${key.name}${parameters(call['params'])}`, type: typeOf(source, call['returnType']), doc }]
  }
  const annotation = member['typeAnnotation'] ?? value?.returnType
  const type = annotation?.['typeAnnotation'] as Syntax | undefined
  if (type?.type === 'TSFunctionType')
    return [{ name: `${key.name}${parameters(type['params'])}`, type: typeOf(source, type['returnType']), doc }]
  const isNamed = of === 'Events' && type?.type === 'TSTypeReference'
  const fields = isNamed ? fieldsOf(find(source, type['typeName'].name).node['body'].body) : undefined
  return [{ name: key.name, type: fields ?? shortType(source, annotation), doc }]
}

export function callOf({ node }: Found, name: string): string {
  const made = node.type === 'VariableDeclaration' ? node['declarations'][0].init : node
  const isFunction = node.type === 'FunctionDeclaration' || made?.type === 'ArrowFunctionExpression'
  return isFunction ? name + parameters(made.params) : name
}

/** The `code` of an error class, which its text has in one of three places. */
export function codeOf({ source, node }: Found): string {
  if (node.type !== 'ClassDeclaration') return ''
  const text = source.text.slice(node.start, node.end)
  return (
    /(?:coded|lockError|super)\(\s*'([\w-]+)'|static readonly code = '([\w-]+)'/.exec(text)?.slice(1).find(Boolean) ??
    ''
  )
}
