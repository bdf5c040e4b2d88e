// Troupe itself is updated node by node: nodes of this working tree and of a released version form one cluster,
// whoever comes first, while clients on all of them ask.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test as basic } from 'vitest'
import type { Findings, Kind } from './clients.ts'
import { MixedCluster } from './cluster.ts'
import { KEYS } from './options.ts'
import { checkOut, missing, PREVIEW, PREVIOUS, programs, V0_1_0, V0_3_0, V0_7_0 } from './releases.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-mixed-'))
const why = await missing()
/** Where each has the programs of its nodes. */
const releases = { preview: '', '0.1.0': '', '0.3.0': '', '0.7.0': '', previous: '', this: programs }
beforeAll(async () => {
  if (why !== undefined) return
  const commits = { preview: PREVIEW, '0.1.0': V0_1_0, '0.3.0': V0_3_0, '0.7.0': V0_7_0, previous: PREVIOUS }
  for (const [name, commit] of Object.entries(commits))
    releases[name as keyof typeof commits] = await checkOut(join(folder, name), commit)
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const test = basic.extend<{ cluster: MixedCluster }>({
  cluster: async ({ skip }, use) => {
    if (why !== undefined) skip(why)
    const cluster = new MixedCluster(mkdtempSync(join(folder, 'nodes-')))
    await use(cluster)
    await cluster.end()
  },
})
const NAMES = ['a', 'b', 'c']
const patient = { timeout: 120_000, interval: 200 }
const UPDATES = [
  { from: 'previous', to: 'this' },
  { from: 'this', to: 'previous' },
] as const

describe.for(UPDATES)('nodes of release "$from" give way to those of release "$to"', ({ from, to }) => {
  test('live actors go on, and no client notices', async ({ cluster }) => {
    for (const name of NAMES) await cluster.start(name, releases[from])
    await cluster.member('b').do('spawn', 'plain', 'a')
    for (const member of cluster.members) await member.do('begin', ['key'])
    const found: Findings[] = []
    for (const [at, name] of NAMES.entries()) {
      found.push(await cluster.stop(name, 'leave'))
      const next = await cluster.start(name, releases[to])
      await next.do('begin', ['key'])
      // there and back, on behalf of either side
      const other = NAMES[(at + 1) % NAMES.length]!
      await cluster.member(other).do('move', 'plain', name)
      await next.do('move', 'plain', other)
      await next.do('move', 'plain', name)
      const counts = await Promise.all(cluster.members.map(member => member.do('ask', 'plain')))
      expect(new Set(counts)).toEqual(new Set([1, 2, 3].map(n => n + at * NAMES.length)))
    }
    for (const member of cluster.members) found.push(await member.do('end'))
    await check(found, 'key', cluster)
  })

  test('what is on disk goes on, and so do locks', async ({ cluster }) => {
    for (const name of NAMES) await cluster.start(name, releases[from])
    for (const member of cluster.members) await member.do('begin', ['account', 'lock'])
    const found: Findings[] = []
    for (const name of NAMES) {
      found.push(await cluster.stop(name, 'kill'))
      const next = await cluster.start(name, releases[to])
      await next.do('begin', ['account', 'lock'])
      await expect.poll(() => next.do('isWhole'), patient).toBe(true)
    }
    await expect.poll(() => cluster.member('a').do('key'), patient).toBe('red')
    for (const member of cluster.members) found.push(await member.do('end'))
    await check(found, 'account', cluster)
    for (const { done } of found) expect(done.lock).toBeGreaterThan(0)
  })
})

test('a roll from the previous release and back fails no call to sharded keys, a lock server or sleeping keys', async ({
  cluster,
}) => {
  const kinds = ['key', 'account', 'lock', 'sleeper'] as const
  for (const name of NAMES) await cluster.start(name, releases.previous)
  for (const member of cluster.members) await member.do('begin', kinds)
  const found: Findings[] = []
  for (const release of [releases.this, releases.previous]) {
    for (const name of NAMES) {
      found.push(await cluster.stop(name, 'leave'))
      const next = await cluster.start(name, release)
      await next.do('begin', kinds)
      await expect.poll(() => next.do('isWhole'), patient).toBe(true)
      // The keys of running clients wake again and again. That of the stopped client must meet the next leave asleep.
      const awake = (): Promise<string[]> => next.do('awakeGroups')
      await expect.poll(awake, patient).toContainEqual(expect.stringMatching(/^sleepers\/[abc] \d+$/))
      await expect.poll(awake, patient).not.toContain(`sleepers/${found.at(-1)!.client}`)
    }
  }
  for (const member of cluster.members) found.push(await member.do('end'))
  for (const kind of ['key', 'account', 'sleeper'] as const) await check(found, kind, cluster)
  for (const { done } of found) expect(done.lock).toBeGreaterThan(0)
})

test('wrapped actors keep their options as they move from several threads to the previous release', async ({
  cluster,
}) => {
  const names = Array.from({ length: 100 }, (_, at) => `label ${at}`)
  const source = await cluster.start('a', releases.this, undefined, 3)
  const target = await cluster.start('b', releases.previous)
  await target.do('labels', [])
  await source.do('spawnLabelled', names)
  await cluster.stop('a', 'leave')
  expect(await target.do('labels', names)).toEqual(names)
})

// An update in which nodes of this release restart again leaves the supervisors on an old node for longer.
test.for([
  { from: 'this', to: 'this', order: 'cba' },
  { from: 'previous', to: 'this', order: 'cbcba' },
  { from: 'this', to: 'previous', order: 'cba' },
] as const)('replicated keys go on while nodes of $from leave, and start as $to', async (update, { cluster }) => {
  const { from, to, order } = update
  let writes = 0
  const write = async (name: string): Promise<void> => {
    expect(new Set(await cluster.member(name).do('addToKeys'))).toEqual(new Set([++writes]))
  }
  for (const name of NAMES) await cluster.start(name, releases[from])
  await Promise.all(cluster.members.map(member => member.do('labels', [])))
  await write('a')
  for (const name of order) {
    await cluster.stop(name, 'leave')
    // with one node gone, a key answers only if its replica on the node before has started again
    await write(name === 'b' ? 'c' : 'b')
    await (await cluster.start(name, releases[to])).do('labels', [])
    await write(name)
  }
  await expect
    .poll(async () => new Set(await cluster.member('a').do('replicasOfKeys')).size, patient)
    .toBe(NAMES.length * KEYS.length)
  await cluster.stop('b', 'kill')
  await write('a')
})

test('names stay known after the node that keeps them has computed for a while', async ({ cluster }) => {
  const keeper = await cluster.start('a', releases.this)
  const other = await cluster.start('b', releases.previous)
  await other.do('spawn', 'plain', 'b')
  const computing = keeper.do('compute', 3_000)
  expect(await other.do('ask', 'plain')).toBe(1)
  await computing
  expect(await keeper.do('ask', 'plain')).toBe(2)
})

test('gateways of both releases know which calls have run', async ({ cluster }) => {
  for (const name of ['a', 'b']) await cluster.start(name, releases.this)
  const post = (name: string, ...call: [key: string, again?: string]) => cluster.member(name).do('post', ...call)
  const replace = async (name: string, release: string): Promise<void> => {
    await cluster.stop(name, 'kill')
    const next = await cluster.start(name, release)
    await expect.poll(() => next.do('isWhole'), patient).toBe(true)
  }
  await cluster.start('c', releases.previous)
  expect(await post('a', 'k')).toEqual([200, 1])
  for (const name of NAMES) expect(await post(name, 'k', '100')).toEqual([200, 1])
  expect(await post('c', 'l')).toEqual([200, 2])
  await replace('c', releases.this)
  expect(await post('a', 'm')).toEqual([200, 3])
  for (const name of ['b', 'c']) expect(await post(name, 'm', '100')).toEqual([200, 3])
  await replace('c', releases.previous)
  await expect.poll(() => cluster.member('c').do('posted'), patient).toBe(3)
  expect(await post('c', 'n')).toEqual([200, 4])
})

test.for([
  { version: 'preview', next: '0.1.0' },
  { version: '0.1.0', next: '0.3.0' },
  { version: '0.3.0', next: '0.7.0' },
] as const)(
  '$version forms no cluster with this release, and the refusal names the way up',
  async (row, { cluster }) => {
    const refusal = `node old has too old a Troupe: it needs version 0.8.0 or newer. First update each node to ${row.next}, or`
    await cluster.start('new', releases.this)
    await expect(cluster.start('old', releases[row.version], 5_000)).rejects.toThrow(refusal)
    for (const name of cluster.names) await cluster.kill(name)
    await cluster.start('old', releases[row.version])
    await expect(cluster.start('newer', releases.this, 5_000)).rejects.toThrow(refusal)
  },
)

test('a node that joins through the previous release warns if the cluster still has a node of 0.7.0', async ({
  cluster,
}) => {
  await cluster.start('a', releases.previous, undefined, 0)
  await cluster.start('old', releases['0.7.0'], undefined, 0)
  const added = await cluster.start('new', releases.this, undefined, 0)
  await expect.poll(() => added.stderr, patient).toMatch(/no message can pass.*node old has too old a Troupe/)
})

test('a cluster of the preview is updated by the way that the refusals name, and its keys get `ctx.key`', async ({
  cluster,
}) => {
  for (const name of NAMES) await cluster.start(name, releases.preview)
  for (const member of cluster.members) await member.do('begin', ['account'])
  expect(await cluster.member('a').do('key')).toBe('')
  const found: Findings[] = []
  for (const release of [releases['0.1.0'], releases['0.3.0'], releases['0.7.0'], releases.previous, releases.this]) {
    for (const name of NAMES) {
      found.push(await cluster.stop(name, 'kill'))
      const next = await cluster.start(name, release)
      await next.do('begin', ['account'])
      await expect.poll(() => next.do('isWhole'), patient).toBe(true)
    }
  }
  await expect.poll(() => cluster.member('a').do('key'), patient).toBe('red')
  for (const member of cluster.members) found.push(await member.do('end'))
  await check(found, 'account', cluster)
})

test.for(UPDATES)('copies merge while nodes of $from give way to those of $to', async ({ from, to }, { cluster }) => {
  const liked: string[] = []
  const like = async (name: string): Promise<void> => {
    const who = `${name} ${liked.length}`
    liked.push(who)
    expect(await cluster.member(name).do('like', who)).toBe(2)
  }
  for (const name of NAMES) await cluster.start(name, releases[from])
  await Promise.all(cluster.members.map(member => member.do('likes')))
  for (const name of NAMES) {
    for (const each of NAMES) await like(each)
    await cluster.stop(name, name === 'b' ? 'kill' : 'leave')
    for (const other of NAMES) if (other !== name) await like(other)
    await cluster.start(name, releases[to])
    await like(name)
    for (const member of cluster.members) {
      await expect.poll(() => member.do('lacking'), patient).toBe(0)
      for (const who of await member.do('likes')) expect(who).toEqual(liked.toSorted())
    }
  }
  for (const { stderr } of cluster.members) expect(stderr).not.toContain('no such method')
})

/** What each client was told is what all nodes see. */
async function check(found: readonly Findings[], kind: Exclude<Kind, 'lock'>, cluster: MixedCluster): Promise<void> {
  expect(found.flatMap(({ wrong }) => wrong)).toEqual([])
  for (const { client, done } of found) {
    expect(done[kind]).toBeGreaterThan(0)
    for (const member of cluster.members) expect(await member.do('read', kind, client)).toBe(done[kind])
  }
}
