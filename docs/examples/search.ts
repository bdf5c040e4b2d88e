// A search engine for a folder of text files, by default the API documentation of Node.js in @types/node.
// With PORT it keeps running, and the processes that you start in one directory form a cluster:
//   PORT=3000 node search.ts ./texts &  PORT=3001 node search.ts ./texts &
//   curl 'http://127.0.0.1:3000/index/search?text=brotli+dictionary'
// The index is only in memory. What a crash loses is built again from the files, so these must not change meanwhile.
import { readdir, readFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { behavior, broadcast, createSystem, goroutine, perNode, refusal, takes } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { sqlite } from '@troupe/actors/persistent'
import { sharded, shardOf, singleton } from '@troupe/ring'
import { z } from 'zod'

/** How often a term occurs in each file that has it. */
type Postings = Map<string, number>
type Terms = Map<string, Postings>

const PARTITIONS = Array.from({ length: 32 }, (_, index) => String(index))
const partitionOf = (term: string) => String(shardOf(term, PARTITIONS.length))
const termsOf = (text: string) => text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []

export const Building = refusal('service-unavailable', 'a part of the index is being built') // a 503 in HTTP

/**
 * Holds all terms with the same `partitionOf`. It gets them in one message, so it is either complete or refuses.
 * An actor for each term would not do: after a crash, a lost term would look like one that no file has.
 */
export const partition = behavior(import.meta, {
  name: 'partition',
  state: () => ({ terms: undefined as Terms | undefined }),
  handlers: {
    load: (ctx, terms: Terms) => void (ctx.state.terms = terms),
    isLoaded: ctx => ctx.state.terms !== undefined,
    postings(ctx, term: string): Postings {
      if (ctx.state.terms === undefined) throw Building()
      return ctx.state.terms.get(term) ?? new Map()
    },
  },
})

/** Counts the terms of some files, but only those that belong to the `wanted` partitions. */
export const scan = goroutine(import.meta, 'scan', async (ctx, folder: string, files: string[], wanted: string[]) => {
  const terms: Terms = new Map()
  for (const file of files) {
    for (const term of termsOf(await readFile(join(folder, file), { encoding: 'utf8', signal: ctx.signal }))) {
      const postings = terms.get(term) ?? new Map<string, number>()
      terms.set(term, postings.set(file, (postings.get(file) ?? 0) + 1))
    }
  }
  return [...terms].filter(([term]) => wanted.includes(partitionOf(term)))
})

async function filesIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true })
  return entries.filter(entry => entry.isFile()).map(({ parentPath, name }) => relative(folder, join(parentPath, name)))
}

/** Fills the partitions that are empty: all of them at first, and after a crash those that it has lost. */
export const builder = behavior(import.meta, {
  name: 'builder',
  state: (folder: string) => ({ folder }),
  started: ctx => ctx.after(0, 'build'), // also after a failover, which may have interrupted a build
  handlers: {
    async build(ctx) {
      const { folder } = ctx.state
      const partitions = ctx.group(partition)
      const missing = new Map<string, Terms>(PARTITIONS.map(key => [key, new Map()]))
      try {
        for (const { key, value } of await broadcast(partitions, 'isLoaded')) if (value) missing.delete(key)
        if (missing.size === 0) return

        // Each worker thread scans its share of the files.
        const files = await filesIn(folder)
        const share = (index: number, count: number) => files.filter((_, at) => at % count === index)
        const scans = await ctx.goAll((index, count) => scan(folder, share(index, count), [...missing.keys()]))

        for (const [term, postings] of scans.flat()) {
          const terms = missing.get(partitionOf(term))!
          terms.set(term, new Map([...(terms.get(term) ?? []), ...postings]))
        }
        await Promise.all([...missing].map(([key, terms]) => partitions.at(key).ask.load(terms)))
      } catch (error) {
        ctx.after(1_000, 'build')
        throw error
      }
    },
  },
  options: { build: { deadline: 600_000 } },
})

/** Finds the ten files in which all terms of a query occur most often. Each node has one, so none is a bottleneck. */
export const searcher = behavior(import.meta, {
  name: 'searcher',
  state: () => ({}),
  handlers: {
    search: takes(z.object({ text: z.string().max(200) }), async (ctx, { text }) => {
      const partitions = ctx.group(partition)
      const asks = termsOf(text).map(term => partitions.at(partitionOf(term)).ask.postings(term))
      // A partition that does not answer has crashed, and will be built again.
      const lists = await Promise.all(asks).catch(() => Promise.reject(Building()))
      return [...(lists[0]?.keys() ?? [])]
        .filter(file => lists.every(postings => postings.has(file)))
        .map(file => ({ file, score: lists.reduce((sum, postings) => sum + postings.get(file)!, 0) }))
        .sort((a, b) => b.score - a.score || (a.file < b.file ? -1 : 1))
        .slice(0, 10)
    }),
  },
  options: { search: { readonly: true } }, // queries overlap while they wait for the partitions
})

const { PORT } = process.env
const folder = process.argv[2] ?? fileURLToPath(new URL('.', import.meta.resolve('@types/node/package.json')))

// The store holds no part of the index. The nodes only find each other through it.
const system = await createSystem(PORT === undefined ? {} : { store: sqlite('search.sqlite'), node: 'auto' })
await system.spawn(sharded(partition))
const builds = await system.spawn(singleton(builder, { init: folder }))
system.on('shardLost', () => builds.tell.build())

const searchers = await system.spawn(perNode(searcher))
const api = gateway(system, { index: door(searchers, { reads: ['search'], allow: anyone }) })
const server = await serve(api, Number(PORT ?? 0))

if (PORT !== undefined) {
  await system.leaveOnSignal()
  console.log(server.url)
} else {
  await builds.with({ deadline: 600_000 }).ask.build()
  for (const text of ['Brotli dictionary', 'punycode ucs2', 'brotli xyzzy']) {
    const response = await fetch(`${server.url}/index/search?text=${encodeURIComponent(text)}`)
    const hits = (await response.json()) as { file: string }[]
    console.log(`${text}: ${hits[0]?.file ?? 'not found'}`)
  }
  await server.close()
  await system.close()
}

/* prints
Brotli dictionary: zlib.d.ts
punycode ucs2: punycode.d.ts
brotli xyzzy: not found
*/
