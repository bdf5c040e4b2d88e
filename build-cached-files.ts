// Prepares a published file for the code cache (packages/actors/src/runtime/modules/code-cache.ts).
//
// V8 can save the compiled functions of a script, but not those of a module. So the file's body becomes one function,
// whose text is a valid script. It gets its imports as arguments, and returns its exports.
//
// Invariants:
// - The result is an ordinary module. `import()` and `import.meta` stay in it, where bundlers and file tracers find them.
// - Lines stay where the source map has them.
// - Names outside the function start with `$`. A bundler would rename a class that shadows one, and so its errors.
import { type ESTree, parseSync, Visitor } from 'rolldown/utils'

interface Span {
  readonly start: number
  readonly end: number
}

export function withCodeCache(file: string, code: string): string {
  const { program, errors } = parseSync(file, code)
  if (errors.length > 0) throw new AggregateError(errors, `${file} does not parse`)
  const body = new FunctionBody(code)
  const imports: string[] = []
  const exported: string[] = []
  for (const node of program.body) {
    if (node.type === 'ImportDeclaration') {
      const namespace = `$import${imports.length}`
      imports.push(`import * as ${namespace} from ${node.source.raw};`)
      const fields = node.specifiers.map(one => field(importedName(one), one.local.name))
      body.replace(node, `const { ${fields.join(', ')} } = ${body.parameterFor(namespace)};`)
    } else if (node.type.startsWith('Export')) {
      if (node.type !== 'ExportNamedDeclaration' || node.source || node.declaration || node !== program.body.at(-1))
        throw new Error(`${file} must end with one list of exports`)
      exported.push(...node.specifiers.map(one => nameOf(one.exported)))
      // An object with hundreds of keys would cost V8 a hidden class for each.
      body.replace(node, `return [${node.specifiers.map(one => nameOf(one.local)).join(', ')}];`)
    }
  }
  hoistModuleSyntax(program, body)
  const { end } = program.body.at(-1)!
  const text = body.toFunction(end)
  return [
    `${imports.join(' ')} import { withCachedCode as $withCachedCode } from "./code-cache.js"; const $body = ${text};`,
    `const $exports = $withCachedCode($body, ${text.length}, import.meta.url)(\n\t${body.values.join(',\n\t')}\n);`,
    `const ${exported.map((_, index) => `$${index} = $exports[${index}]`).join(', ')};`,
    'export const $wrapsBody = {};', // for packages/actors/src/fingerprint/packages.ts
    `export { ${exported.map((name, index) => `$${index} as ${name}`).join(', ')} };${code.slice(end)}`,
  ].join('\n')
}

const field = (key: string, variable: string): string => (key === variable ? key : `${key}: ${variable}`)
const nameOf = (name: ESTree.ModuleExportName): string => (name.type === 'Identifier' ? name.name : name.value)

function importedName(specifier: ESTree.ImportDeclarationSpecifier): string {
  if (specifier.type !== 'ImportSpecifier') throw new Error(`${specifier.local.name} must be imported by name`)
  return nameOf(specifier.imported)
}

/** Replaces what has a meaning only in a module with the call of a function that stays in the module. */
function hoistModuleSyntax(program: ESTree.Program, body: FunctionBody): void {
  const isImportMeta = (node: ESTree.Node): boolean => node.type === 'MetaProperty' && node.meta.name === 'import'
  const hoist = (node: Span): void => body.replace(node, `${body.parameterFor(`() => ${body.textOf(node)}`)}()`)
  const members = new Set<ESTree.Node>()
  let hoistedUpTo = 0
  new Visitor({
    ImportExpression(node) {
      if (node.source.type === 'Literal') return hoist(node)
      // The head holds the comments that tell bundlers to leave a computed import alone.
      const head = { start: node.start, end: node.source.start }
      const names = node.options === null ? 'url' : 'url, options'
      body.replace(head, `${body.parameterFor(`(${names}) => ${body.textOf(head)}${names})`)}(`)
    },
    // Bundlers recognize `new URL(path, import.meta.url)` only as a whole.
    NewExpression(node) {
      const text = body.textOf(node)
      if (!/^new URL\(.*, import\.meta\.url\)$/.test(text)) return
      if (/^new URL\([^"`]|\$\{(?!import\.meta)/.test(text)) throw new Error(`${text} must use no variable`)
      hoist(node)
      hoistedUpTo = node.end
    },
    MemberExpression(node) {
      if (!isImportMeta(node.object)) return
      members.add(node.object)
      if (node.start < hoistedUpTo) return
      if (body.textOf(node.property) === 'resolve')
        body.replace(node, body.parameterFor('url => import.meta.resolve(url)'))
      else hoist(node)
    },
    MetaProperty(node) {
      if (isImportMeta(node) && !members.has(node)) hoist(node)
    },
    UnaryExpression(node) {
      if (body.textOf(node) === 'typeof __filename') hoist(node)
    },
  }).visit(program)
}

/** The code of a file, with the changes that make it the body of a function. */
class FunctionBody {
  /** The expressions to call the function with. */
  readonly values: string[] = []
  readonly #code: string
  readonly #edits: (Span & { readonly text: string })[] = []

  constructor(code: string) {
    this.#code = code
  }
  textOf({ start, end }: Span): string {
    return this.#code.slice(start, end)
  }
  /** Returns the name under which the body gets the value of an expression of the module. */
  parameterFor(value: string): string {
    if (!this.values.includes(value)) this.values.push(value)
    return `$value${this.values.indexOf(value)}`
  }
  replace(span: Span, text: string): void {
    this.#edits.push({ start: span.start, end: span.end, text: text + this.textOf(span).replaceAll(/./g, '') })
  }
  /** Returns the function for the first `length` characters of the file. */
  toFunction(length: number): string {
    let body = this.#code.slice(0, length)
    for (const { start, end, text } of this.#edits.toSorted((a, b) => b.start - a.start))
      body = body.slice(0, start) + text + body.slice(end)
    // V8 would parse the functions inside an arrow function twice.
    return `function (${this.values.map(value => this.parameterFor(value)).join(', ')}) { "use strict"; ${body} }`
  }
}
