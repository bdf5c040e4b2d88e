// The election of docs/examples/leader.ts, on simulated nodes.
import { readFileSync } from 'node:fs'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { type Pass, StaleToken } from '@troupe/lock'
import { expect, test, vi } from 'vitest'
import { campaign, openElection } from '../fixtures/leader-election.ts'

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

test("the manual's example of leader election is the code that these tests run", () =>
  expect(read('../../docs/examples/leader.ts')).toContain(read('../fixtures/leader-election.ts')))

/** Starts a candidate on each node. A leader writes its name every 200 ms. */
async function elect(cluster: SimulatedNodes) {
  vi.spyOn(console, 'warn').mockImplementation(() => {})
  const terms: { node: string; pass: Pass }[] = []
  const nodes = new Map<string, Awaited<ReturnType<typeof openElection>> & { resign(): Promise<void> }>()
  for (const node of cluster.names) {
    const [system, resign] = [cluster.system(node), new AbortController()]
    const { locks, book } = await openElection(system)
    const ended = campaign(locks, resign.signal, async (lock, signal) => {
      terms.push({ node, pass: lock.pass })
      for (; !signal.aborted; await system.sleep(200)) await lock.guard(book).ask.append(node)
    })
    nodes.set(node, { locks, book, resign: () => (resign.abort(), ended) })
  }
  await cluster.system('a').sleep(1_000)
  expect(terms).toHaveLength(1)
  const old = terms[0]!
  const other = cluster.names.find(node => node !== old.node)!
  const { book } = nodes.get(other)!
  /** Checks that one other node has taken over within `ms`, and that no write of the old leader follows its first. */
  const expectSuccessor = async (ms: number): Promise<void> => {
    await cluster.system(other).sleep(ms)
    expect(terms.map(({ node }) => node === old.node)).toEqual([true, false])
    await expect(book.ask.append(old.pass, 'late')).rejects.toSatisfy(StaleToken.is)
    const writers = (await book.ask.lines()).filter((line, at, all) => line !== all[at - 1])
    expect(writers).toEqual(terms.map(({ node }) => node))
  }
  const resignAll = (): void => nodes.forEach(node => void node.resign())
  return { old, leader: nodes.get(old.node)!, expectSuccessor, resignAll }
}

test('a leader that leaves is replaced before its lease ends, and its late write is refused', () =>
  simulateNodes(1, async cluster => {
    const { old, leader, expectSuccessor, resignAll } = await elect(cluster)
    await leader.resign()
    await Promise.all([cluster.leave(old.node), expectSuccessor(1_000)])
    resignAll()
  }))

test('a leader that is killed is replaced, and its late write is refused', () =>
  simulateNodes(2, async cluster => {
    const { old, expectSuccessor, resignAll } = await elect(cluster)
    cluster.kill(old.node)
    await expectSuccessor(8_000)
    resignAll()
  }))

test('the write of a leader that was cut off is refused when the partition heals', () =>
  simulateNodes(3, async cluster => {
    const { old, leader, expectSuccessor, resignAll } = await elect(cluster)
    const others = cluster.names.filter(node => node !== old.node)
    for (const node of others) {
      cluster.cut(node, old.node)
      cluster.cut(old.node, node)
    }
    const late = leader.book.with({ deadline: 60_000 }).ask.append(old.pass, 'cut off')
    const refusal = late.catch((error: unknown) => error)
    await expectSuccessor(8_000)
    for (const node of others) cluster.mend(node, old.node)
    expect(await refusal).toSatisfy(StaleToken.is)
    await expectSuccessor(2_000)
    resignAll()
  }))
