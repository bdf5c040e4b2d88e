// The API reference, made from the docstrings of what the packages export: `node test/tools/reference.ts` writes it.
//
// Each entry point has a page in docs/reference/api/, and docs/reference/api.md is their index. reference-sections.ts says
// in which order names appear; an exported name that no section has is an error. `@default` in a comment fills the column
// of that name. Two more pages list all metrics, and the inspector's views, actions and problems.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { root } from '../harness/run.ts'
import {
  callOf,
  codeOf,
  docAt,
  entryOf,
  exportsOf,
  fieldNames,
  find,
  membersOf,
  type Row,
  type Source,
  sourceOf,
} from './reference-declarations.ts'
import { entries, type Entry, type Section } from './reference-sections.ts'

const NOTICE =
  '<!-- Written by `node test/tools/reference.ts` from the comments in the source: change those, not this page. -->'

const INTRODUCTION = `Each entry point has a page with all its functions, options, events, errors and types.
[Errors](errors.md) says what to do about each error.`

const cell = (text: string) => linked(text).replaceAll('\n\n', ' ').replaceAll('|', '\\|')
/** With links to the documents, and the names of errors as code. */
const linked = (text: string) =>
  text
    .replaceAll(/\bdocs\/([\w/-]+\.md)(#[\w-]+)?/g, '[$1](../../$1$2)')
    .split('`')
    .map((part, at) => (at % 2 === 0 ? part.replaceAll(errorNames(), '`$&`') : part))
    .join('`')
const errorNames = () => (names ??= new RegExp(`\\b(${allErrors().join('|')})\\b`, 'g'))
let names: RegExp | undefined
const allErrors = () =>
  entries.flatMap(({ of }) =>
    exportsOf(of).filter(name => {
      const found = find(entryOf(of), name)
      return name === 'Refusal' || codeOf(found) !== '' || found.node['superClass']?.name === 'Error'
    }),
  )
const code = (text: string) => (text === '' ? '' : `\`${text.replaceAll('|', '\\|')}\``)
const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  return [line(titles), line(titles.map(() => '---')), ...rows.map(line)].join('\n')
}

function membersTable(members: readonly Row[], isEvents: boolean): string {
  if (isEvents)
    return table(
      ['event', 'fields', 'when'],
      members.map(({ name, type, doc }) => [code(name), code(type), cell(doc.text)]),
    )
  const hasDefaults = members.some(({ doc }) => doc.usual !== '')
  if (!hasDefaults)
    return table(
      ['member', 'type', 'what it is or does'],
      members.map(({ name, type, doc }) => [code(name), code(type), cell(doc.text)]),
    )
  return table(
    ['option', 'type', 'default', 'what it does'],
    members.map(({ name, type, doc }) => [code(name), code(type), cell(doc.usual), cell(doc.text)]),
  )
}

/** A paragraph, wrapped as the other documents are. */
function wrapped(text: string): string {
  return text
    .split('\n\n')
    .map(paragraph => {
      const lines = ['']
      for (const [word] of paragraph.matchAll(/(?:`[^`]*`|[^\s`])+/g)) {
        const last = lines.at(-1)!
        if (last !== '' && last.length + word.length + 1 > 118) lines.push(word)
        else lines[lines.length - 1] = last === '' ? word : `${last} ${word}`
      }
      return lines.join('\n')
    })
    .join('\n\n')
}

/** A type whose table is on the page already. */
interface Listed {
  readonly name: string
  readonly heading: string
  readonly members: readonly Row[]
}
/** Fewer repeated rows are quicker to read than a link is to follow. */
const MIN_LINKED_ROWS = 4

/** The table of a type, in which a link stands for the rows that an earlier table has. */
function tableWithoutRepeats(type: Listed, earlier: Listed[]): string[] {
  const links: string[] = []
  let { members } = type
  for (const other of earlier) {
    const repeated = members.filter(member => other.members.some(row => isDeepStrictEqual(row, member)))
    if (repeated.length < MIN_LINKED_ROWS) continue
    members = members.filter(member => !repeated.includes(member))
    const names = repeated.map(({ name }) => code(name.replace(/[(<].*/, ''))).join(', ')
    links.push(wrapped(`It also has these members of [\`${other.name}\`](#${anchor(other.heading)}): ${names}.`))
  }
  earlier.push({ ...type, members })
  return members.length > 0 || links.length === 0 ? [membersTable(members, type.name === 'Events'), ...links] : links
}

function written(entry: Source, section: Section, listed: Listed[]): string {
  const parts = [`## ${section.title}`]
  if (section.text !== undefined) parts.push(wrapped(linked(section.text)))
  for (const one of section.whole ?? []) {
    // a type that is not exported by itself is given with its file: api/wrapper.ts#WrapperDefinition
    const [file, hidden] = one.split('#') as [string, string?]
    const found = hidden === undefined ? find(entry, file) : find(sourceOf(join(dirname(entry.path), file)), hidden)
    const name = hidden ?? one
    if (name !== section.title || callOf(found, name) !== name) parts.push(`### ${callOf(found, name)}`)
    parts.push(wrapped(linked(docAt(found.source, found.at, name).text)))
    const isType = /^(TSInterface|Class)Declaration$/.test(found.node.type)
    if (isType)
      parts.push(...tableWithoutRepeats({ name, heading: callOf(found, name), members: membersOf(found) }, listed))
  }
  const rows = (section.rows ?? []).map(name => {
    const found = find(entry, name)
    return [code(callOf(found, name)), code(codeOf(found)), cell(docAt(found.source, found.at, name).text)]
  })
  if (rows.some(([, ofError]) => ofError !== '')) parts.push(table(['name', '`code`', 'what it is'], rows))
  else if (rows.length > 0)
    parts.push(
      table(
        ['name', 'what it is'],
        rows.map(([name, , what]) => [name!, what!]),
      ),
    )
  if (section.listed !== undefined) parts.push(wrapped(section.listed.map(code).join(', ')))
  return parts.join('\n\n')
}

/** GitHub's anchor of a heading. */
const anchor = (title: string) =>
  title
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-')

function checkSections({ of, sections }: Entry): void {
  const names = sections
    .flatMap(({ whole = [], rows = [], listed = [] }) => [...whole, ...rows, ...listed])
    .filter(name => !name.includes('#'))
  const exported = exportsOf(of)
  for (const name of exported.filter(one => !names.includes(one)))
    throw new Error(`@troupe/${of} exports ${name}: give it a place in test/tools/reference-sections.ts`)
  for (const name of names.filter((one, at) => !exported.includes(one) || names.indexOf(one) !== at))
    throw new Error(
      `test/tools/reference-sections.ts has ${name} of @troupe/${of} twice, or it is not exported: take it out`,
    )
}

const fileOf = ({ of }: Entry): string => `api/${of.replace('/', '-')}.md`
const page = (title: string, parts: readonly string[]): string => `${[NOTICE, `# ${title}`, ...parts].join('\n\n')}\n`

function entryPage(entry: Entry): string {
  checkSections(entry)
  const listed: Listed[] = []
  const sections = entry.sections.map(section => written(entryOf(entry.of), section, listed))
  return page(`@troupe/${entry.of}`, ['[API reference](../api.md) lists the other entry points.', ...sections])
}

function contentsOf(entry: Entry): string {
  const items = entry.sections.map(({ title, whole = [] }) => {
    const names = whole.map(name => name.replace(/.*#/, '')).filter(name => name !== title)
    const link = `- [${title}](${fileOf(entry)}#${anchor(title)})`
    return wrapped(names.length > 0 ? `${link}: ${names.map(code).join(', ')}` : link).replaceAll('\n', '\n  ')
  })
  return `## [@troupe/${entry.of}](${fileOf(entry)})\n\n${items.join('\n')}`
}

const { instruments } = (await import(join(root, 'packages/actors/src/metrics/instruments.ts'))) as {
  instruments: Record<string, readonly [name: string, kind: string, unit: string, by: string, text: string]>
}

/** A declaration in a file of @troupe/actors, with its docstring as paragraphs. */
function described(file: string, name: string): ReturnType<typeof find> & { readonly text: string } {
  const found = find(sourceOf(join(root, 'packages/actors/src', file)), name)
  return { ...found, text: wrapped(linked(docAt(found.source, found.at, name).text)) }
}

function metricsPage(): string {
  const rows = Object.values(instruments).map(([name, , unit, by, text]) => [
    code(name),
    code(unit),
    by.replaceAll(/[\w.]+/g, '`$&`'),
    text,
  ])
  return page('All metrics', [
    linked('The guide is docs/operate/metrics.md.'),
    described('metrics/instruments.ts', 'instruments').text,
    table(['metric', 'unit', 'by', 'meaning'], rows),
  ])
}

/** The views or actions of the inspector. Each is declared with what it takes, followed by its result. */
function operationsOf(file: string, name: string, titles: readonly string[]): string[] {
  const { source, node, text } = described(file, name)
  const rows = (node['body'].body as (typeof node)[]).map(member => {
    const [takes] = member['typeAnnotation'].typeAnnotation.members
    const fields = fieldNames(source, takes.typeAnnotation.typeAnnotation)
    const { text: what } = docAt(source, member.start, `${name}.${member['key'].name}`)
    return [code(member['key'].name), fields.map(code).join(', '), cell(what)]
  })
  return [`## ${name}`, text, table(titles, rows)]
}

function inspectorPage(): string {
  const { source, node, text } = described('inspect/views.ts', 'ProblemKind')
  const problems = (node['typeAnnotation'].types as (typeof node)[]).map(({ start, literal }) => [
    code(literal.value),
    cell(docAt(source, source.text.lastIndexOf('|', start), literal.value).text),
  ])
  return page('The inspector', [
    wrapped(
      '[`inspect` and `connect`](actors-dashboard.md) return an inspector. Call `inspector.view(name, query)`, or with ' +
        "`actions: true`, `inspector.act(name, input)`. Types such as `ViewResult<'nodes'>` document each field.",
    ),
    ...operationsOf('inspect/views.ts', 'Views', ['view', 'query', 'what it shows']),
    ...operationsOf('inspect/api.ts', 'Actions', ['action', 'input', 'what it does']),
    '## Problems',
    text,
    table(['kind', 'when'], problems),
  ])
}

/** The pages as they should be, by their paths in the repository. Throws where a name or a comment is missing. */
export function reference(): Map<string, string> {
  return new Map([
    ['docs/reference/api.md', page('API reference', [INTRODUCTION, ...entries.map(contentsOf)])],
    ...entries.map(entry => [`docs/reference/${fileOf(entry)}`, entryPage(entry)] as const),
    ['docs/reference/api/metrics.md', metricsPage()],
    ['docs/reference/api/inspector.md', inspectorPage()],
  ])
}

if (import.meta.main) {
  const pages = reference()
  const folder = join(root, 'docs/reference/api')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  for (const [path, text] of pages) writeFileSync(join(root, path), text)
  console.log(`docs/reference/api.md and ${pages.size - 1} pages in docs/reference/api/ are written`)
}
