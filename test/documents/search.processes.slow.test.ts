// The search engine of docs/examples/search.ts as a cluster of processes, beside a plain index of the same files.
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, renameSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { usable } from '../harness/packed.ts'
import { forkForTest } from '../harness/processes.ts'
import { root } from '../harness/run.ts'

const PATIENCE = { timeout: 60_000 }

/** Returns a function that answers queries as the example must, without actors or threads. */
function plainIndex(folder: string) {
  const files = globSync('**', { cwd: folder }).filter(file => statSync(join(folder, file)).isFile())
  const words = (text: string) => Map.groupBy(text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [], word => word)
  const indexed = files.sort().map(file => ({ file, words: words(readFileSync(join(folder, file), 'utf8')) }))
  return (query: string) =>
    indexed
      .map(({ file, words }) => ({ file, counts: query.split(' ').map(term => words.get(term)?.length ?? 0) }))
      .filter(({ counts }) => !counts.includes(0))
      .map(({ file, counts }) => ({ file, score: counts.reduce((sum, count) => sum + count) }))
      .sort((a, b) => b.score - a.score)
      .slice(0, 10)
}

test('the search example answers as a plain index does, or with a 503, through a join, a leave and a kill', async () => {
  const program = join(usable(inject('packed')).folder, 'search.ts')
  cpSync(join(root, 'docs/examples/search.ts'), program)
  using own = mkdtempDisposableSync(join(tmpdir(), 'search-'))
  const texts = join(own.path, 'texts')
  cpSync(join(root, 'node_modules/@types/node'), texts, { recursive: true, dereference: true })

  const plain = plainIndex(texts)
  const terms = [...new Set(readFileSync(join(texts, 'os.d.ts'), 'utf8').match(/\b[a-z]{4,}\b/g))].slice(0, 100)
  const queries = [...terms, 'brotli dictionary', 'stream buffer error', 'brotli xyzzy', 'xyzzy']

  async function start() {
    const child = forkForTest(program, [texts], { cwd: own.path, env: { PORT: '0' }, quiet: true })
    return { child, url: (await child.printed())[0]! }
  }
  /** Sends all queries, checks each answer, and returns the number of those that were refused. */
  async function refusedBy({ url }: { url: string }): Promise<number> {
    let refused = 0
    for (const text of queries) {
      const response = await fetch(`${url}/index/search?text=${encodeURIComponent(text)}`)
      const answer: unknown = await response.json()
      if (response.status === 503) refused++
      else expect(answer, text).toEqual(plain(text))
    }
    return refused
  }
  // `expect.poll` would retry after a wrong answer, and so hide it.
  async function untilComplete(node: { url: string }): Promise<void> {
    const deadline = Date.now() + PATIENCE.timeout
    while ((await refusedBy(node)) > 0) expect(Date.now(), 'the index is built in time').toBeLessThan(deadline)
  }
  async function withoutRefusals<T>(node: { url: string }, change: Promise<T>): Promise<T> {
    let isDone = false
    void change.finally(() => (isDone = true)).catch(() => {})
    do expect(await refusedBy(node)).toBe(0)
    while (!isDone)
    return change
  }

  const a = await start()
  await untilComplete(a)

  // Nothing can be built while the files are away. So joins and leaves must keep the index, and a kill must show.
  renameSync(texts, `${texts}-away`)
  const [b, c, d] = await withoutRefusals(a, Promise.all([start(), start(), start()]))
  await withoutRefusals(b, a.child.kill('SIGTERM'))
  expect(await a.child.ended).toBe(0)
  expect(await refusedBy(c)).toBe(0)

  await b.child.kill()
  expect(await refusedBy(c)).toBeGreaterThan(0)
  renameSync(`${texts}-away`, texts)
  await untilComplete(c)
  expect(await refusedBy(d)).toBe(0)
}, 180_000)
