// The manual as a whole: links and the pages that the source names exist, the index is complete, and each part is short.
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import { expect, test } from 'vitest'
import { root } from '../harness/run.ts'
import { type Tree, treeOf } from '../tools/house.ts'

const MAX_GUIDE_WORDS = 1_800
/** The words of each part, by its heading in the index. `Front` is README.md and the index itself. */
const PART_BUDGETS: Readonly<Record<string, number>> = {
  Front: 2_000,
  Start: 8_500,
  Actors: 7_300,
  Cores: 8_300,
  Clusters: 13_300,
  'Durable state and work': 9_500,
  Web: 4_500,
  Testing: 3_000,
  Production: 10_800,
  Reference: 7_800,
}

const tree: Tree = treeOf()
const read = (file: string): string => tree.get(file)!
const wordsOf = (file: string): number => read(file).match(/\S+/g)!.length
const pages: string[] = [...tree.keys()].filter(file => file.endsWith('.md'))
const guides: string[] = pages.filter(file => /^docs\/(?!reference|examples)\w+\//.test(file))

/** What links to a page may name behind `#`: its headings, as GitHub writes them, and marks that were set by hand. */
function anchorsOf(text: string): Set<string> {
  const prose = text.replaceAll(/^```[^]*?^```/gm, '')
  const headings = [...prose.matchAll(/^#+ (.+)$/gm)].map(([, heading]) => {
    const words = heading!.replaceAll(/\[([^\]]+)\]\([^)]*\)/g, '$1').toLowerCase()
    return words.replaceAll(/[^\p{L}\p{N}\s_-]/gu, '').replaceAll(' ', '-')
  })
  return new Set([...headings, ...[...prose.matchAll(/<a id="([^"]+)"/g)].map(([, id]) => id!)])
}

function exists(file: string, anchor: string | undefined): boolean {
  return existsSync(`${root}/${file}`) && (anchor === undefined || anchorsOf(read(file)).has(anchor))
}

test.each(pages)('%s links to what there is', file => {
  const prose = read(file).replaceAll(/^```[^]*?^```/gm, '')
  const links = [...prose.matchAll(/\]\((?!\w+:)([^)#]*)(?:#([^)]+))?\)/g)]
  const broken = links.filter(([, path, anchor]) => {
    const to = path === '' ? file : join(dirname(file), path!)
    return !exists(to, anchor)
  })
  expect(broken.map(([link]) => link)).toEqual([])
})

test('an anchor is a heading in lower case, with letters, digits and hyphens alone', () => {
  const text = ['# Moves, and `let`', '```', '# no heading', '```', '<a id="once"></a>', '## [Too late](b.md)?'].join(
    '\n',
  )
  expect([...anchorsOf(text)]).toEqual(['moves-and-let', 'too-late', 'once'])
})

/** What newcomers look for, and the section that shows each by a program. */
const tasks = {
  'limit a rate by customer': 'docs/start/concepts.md#limit-a-rate-by-customer',
  'keep state across a restart': 'docs/durable/persistence.md#persistent-actors',
  'run one scheduled job in the cluster': 'docs/durable/reminders.md#run-a-scheduled-job-once-in-the-cluster',
  'lock a payment': 'docs/cluster/lock.md#lock-a-payment',
  'deploy containers that end on SIGTERM': 'docs/operate/deployment.md#the-program',
  'use TLS between machines': 'docs/cluster/join-lists.md#tls',
  'test with simulated time': 'docs/testing/actors.md#testing-actors',
  'run a worker pool beside actors': 'docs/actors/pools.md#worker-pools-for-cpu-heavy-work',
  'handle errors from another thread': 'docs/actors/supervision.md#error-handling-and-supervision',
  'move from BullMQ': 'docs/durable/queues.md#job-queues',
  'move from Piscina': 'docs/start/coming-from.md#piscina',
  'move from Akka': 'docs/start/coming-from.md#akka',
}
/** The targets of a page's links to pages, as paths from the root, with their anchors. */
const linksOf = (file: string) =>
  [...read(file).matchAll(/\]\((?!\w+:)([^)#]*\.md)?(#[^)]+)?\)/g)].map(([, path, anchor = '']) =>
    path === undefined ? file + anchor : join(dirname(file), path) + anchor,
  )
test.each(Object.entries(tasks))('two clicks from README.md: %s', (_, section) => {
  const [file, anchor] = section.split('#') as [string, string]
  const parts = read(file).split(/^(?=#{1,2} )/m)
  const at = parts.findIndex(part => anchorsOf(part.slice(0, part.indexOf('\n'))).has(anchor))
  expect(parts[at]).toContain('\n```ts\n')
  const first = linksOf('README.md')
  const second = [...new Set(first.map(link => link.replace(/#.*/, '')))].flatMap(linksOf)
  expect([...first, ...second]).toContain(at === 0 ? file : section)
})

test('the pages that messages, comments and tests name exist', () => {
  const files = [...tree].filter(([file]) => file !== 'test/repository/house.medium.test.ts') // whose samples are made up
  const named = files.flatMap(([file, text]) =>
    [...text.matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(([, page, anchor]) => ({
      file,
      page: page!,
      anchor,
    })),
  )
  expect(named.length).toBeGreaterThan(100)
  expect(named.filter(({ page, anchor }) => !exists(page, anchor))).toEqual([])
})

test('each page is in the index once, and so in the sidebar of the site', () => {
  const listed = linksOf('docs/README.md').filter(link => /^docs\/[^#]+$/.test(link))
  const manual = pages.filter(file => /^docs\/\w+\//.test(file))
  expect(listed.toSorted()).toEqual(manual.toSorted())
})

test.each(guides)('%s is short enough to be read to its end', file => {
  expect(wordsOf(file)).toBeLessThanOrEqual(MAX_GUIDE_WORDS)
})

/** The hand-written pages under each heading of the index. */
const parts = new Map<string, string[]>([['Front', ['README.md', 'docs/README.md']]])
for (const section of read('docs/README.md').split(/^## /m).slice(1)) {
  const listed = [...section.matchAll(/\]\((\w[^)#]*\.md)\)/g)].map(([, path]) => `docs/${path}`)
  const written = listed.filter(file => !file.startsWith('docs/reference/api'))
  if (written.length > 0) parts.set(section.slice(0, section.indexOf('\n')), written)
}
test.each([...parts])('the part %s of the manual keeps to its budget of words', (part, files) => {
  expect(files.reduce((sum, file) => sum + wordsOf(file), 0)).toBeLessThanOrEqual(PART_BUDGETS[part] ?? 0)
})
test('the budgets of all parts add up to at most 75,000 words', () => {
  expect(Object.values(PART_BUDGETS).reduce((sum, words) => sum + words)).toBeLessThanOrEqual(75_000)
})

test('only the upgrade page and the changelog mention earlier versions', () => {
  const manual = pages.filter(file => /^(README|docs\/(?!reference\/(compatibility|benchmarks)))/.test(file))
  expect(manual.filter(file => /\brelease \d|\s0\.[1-7]\.0\b/i.test(read(file)))).toEqual([])
})
