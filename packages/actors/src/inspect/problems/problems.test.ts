import { expect, test } from 'vitest'
import { problemsOf, type Symptoms } from './problems.ts'
import type { ActorRow, BehaviorRow, GroupRow, NodeRow, Problem, ReplicaRow, ReplicaSafety } from '../views.ts'

const node: NodeRow = {
  ...{
    node: 'a',
    id: 'a~1',
    state: 'up',
    why: '',
    zone: '',
    release: 9,
    votes: true,
    self: true,
    process: null,
    links: [],
  },
  threads: [{ thread: 0, busy: 1, heap: 0.5, actors: 1, turnsPerSecond: 1e6, blocked: null }],
}
const cart = (key: string, more: Partial<ActorRow> = {}): ActorRow => ({
  ...{ id: key, target: { group: 'cart', key }, label: `cart/${key}`, behavior: 'cart', node: 'a', thread: 1 },
  ...{ status: 'running', callsPerSecond: 100, busy: 0.1, queued: 0, capacity: 65_536, turn: null, ...more },
})
const carts = (callsPerSecond: number, actors = 100): BehaviorRow[] => [
  { behavior: 'cart', internal: false, actors, queued: 0, callsPerSecond, busy: 0, faults: 0, handlers: [] },
]
const group = (leader: string | null, ...roles: ReplicaRow['role'][]): GroupRow => {
  return {
    group: 'stock',
    leader,
    durable: true,
    decided: 1,
    replicas: roles.map((role, i) => ({ node: 'abc'[i]!, role, votes: true, lag: 0 })),
  }
}
const nodes = { at: 0, unanswered: [], majority: true, nodes: [node] }
function problems(symptoms: Partial<Symptoms>): Problem[] {
  const none = {
    nodes,
    longDown: new Set<string>(),
    behaviors: carts(10_000),
    actors: [],
    groups: [],
    safety: null,
    stalled: [],
    locks: [],
    stuckRuns: [],
    storedGroups: [],
    troubles: [],
    unlisted: [],
    failing: [],
    readers: [],
  }
  return problemsOf({ ...none, ...symptoms })
}
const found = (symptoms: Partial<Symptoms>): string[] =>
  problems(symptoms).map(({ severity, kind }) => `${severity} ${kind}`)

test('even load, a short queue and a long turn that nobody waits for are no problems', () => {
  const actors = [cart('ann'), cart('bob', { queued: 500 }), cart('cleo', { turn: { handler: 'pay', ms: 20_000 } })]
  expect(found({ actors, groups: [group('a', 'leader', 'follower', 'follower')] })).toEqual([])
})

test('a key is hot by its share of the calls, unless its behavior has few actors', () => {
  expect(found({ actors: [cart('ann')], behaviors: carts(150) })).toEqual(['warning hot-actor'])
  expect(found({ actors: [cart('ann')], behaviors: carts(150, 2) })).toEqual([])
  expect(found({ actors: [cart('ann', { busy: 0.9 })] })).toEqual(['warning hot-actor'])
})

test("a queue's limiter is not hot for its share of the calls, as every job calls it", () => {
  expect(found({ actors: [cart('~limit/cart')], behaviors: carts(150) })).toEqual([])
  expect(found({ actors: [cart('~limit/cart', { busy: 0.9 })], behaviors: carts(150) })).toEqual(['warning hot-actor'])
})

test('the replicas of a hot key are one problem', () => {
  const actors = ['1', '2', '3'].map(id => cart('ann', { id, target: { actor: 'cart/ann' } }))
  expect(found({ actors, behaviors: carts(400) })).toEqual(['warning hot-actor'])
})

test('a mailbox is a problem when it is nearly full, or holds more than ten seconds of work', () => {
  expect(found({ actors: [cart('ann', { queued: 9, capacity: 10 })] })).toEqual(['error full-mailbox'])
  expect(found({ actors: [cart('ann', { queued: 1_000 })] })).toEqual(['warning full-mailbox'])
  expect(found({ actors: [cart('ann', { queued: 1, turn: { handler: 'pay', ms: 6_000 } })] })).toEqual([
    'warning long-turn',
  ])
})

test('a replicated group is an error only if a node reports its lost majority, and not while its key wakes', () => {
  const safety = { groups: 1, underReplicated: 0, withoutMajority: 0, examples: [], missingNodes: [], uncountedOn: [] }
  for (const waking of [
    group(null, 'follower', 'silent', 'silent'),
    group(null, 'follower', 'follower', 'candidate'),
  ]) {
    expect(found({ safety, groups: [waking] })).toEqual([])
    expect(found({ safety, groups: [waking], stalled: ['stock'] })).toEqual(['error sick-group'])
  }
})

test('a silent replica without a disk is a warning if no node counts the groups', () => {
  expect(found({ groups: [{ ...group('a', 'leader', 'follower', 'silent'), durable: false }] })).toEqual([
    'warning sick-group',
  ])
})

test('a node of an earlier release is no problem, and one that does not answer is', () => {
  const silent = (why: 'old-release' | 'timeout'): Symptoms['nodes'] => {
    return { at: 0, majority: true, nodes: [node], unanswered: [{ node: 'a', thread: null, why, detail: '' }] }
  }
  expect(found({ nodes: silent('old-release') })).toEqual([])
  expect(found({ nodes: silent('timeout') })).toEqual(['error silent-node'])
})

test('errors come first, and each kind has five problems at most', () => {
  const actors = Array.from({ length: 9 }, (_, i) => cart(String(i), { busy: 0.9 }))
  expect(found({ actors, stuckRuns: [{ group: 'order', key: '1', reason: null }] })).toEqual([
    'error stuck-run',
    ...Array.from({ length: 5 }, () => 'warning hot-actor'),
  ])
})

test('a sick group and a lost majority say what to do, and on which nodes', () => {
  const adviceFor = (symptoms: Partial<Symptoms>): string | null =>
    problems({ stalled: ['stock'], ...symptoms })[0]!.advice
  expect(adviceFor({ groups: [group(null, 'candidate', 'silent', 'silent')] })).toMatch(/^Start b, c again.*recover/)
  expect(adviceFor({ groups: [{ ...group(null, 'candidate', 'silent', 'silent'), durable: false }] })).toMatch(
    /^It has no disk.* end a with close\(\)/,
  )
  expect(adviceFor({ groups: [group(null, 'candidate', 'follower', 'follower')] })).toContain(
    'a, b, c reach each other',
  )
  const others = (['suspect', 'down'] as const).map((state, i) => ({ ...node, node: 'bc'[i]!, state, self: false }))
  expect(adviceFor({ nodes: { ...nodes, majority: false, nodes: [node, ...others] } })).toContain('start b, c again')
})

test('a node that is down stops being a problem', () => {
  const withLoss = { ...nodes, nodes: [node, { ...node, node: 'b', id: 'b~1', state: 'down', self: false } as const] }
  expect(found({ nodes: withLoss })).toEqual(['warning silent-node'])
  expect(found({ nodes: withLoss, longDown: new Set(['b~1']) })).toEqual([])
})

test.each([
  ['actor', 'an actor'],
  ['thread', 'it cannot keep up'],
  ['offload', 'offloaded'],
  ['lock', 'a lock'],
  ['replicas', 'replicated'],
  ['store', 'the store'],
  ['door', 'hangs up'],
  ['memory', 'memory'],
] as const)('refusals for the reason %s are a problem that names it', (shortage, cause) => {
  const symptoms = { nodes: { ...nodes, nodes: [{ ...node, threads: [{ ...node.threads[0]!, shortage }] }] } }
  expect(found(symptoms)).toEqual(['error overload'])
  expect(JSON.stringify(problems(symptoms))).toMatch(new RegExp(`refuses calls, as [^"]*${cause}`))
})

test('problemsOf counts sleeping groups, and does not repeat what it reports of a group or a node', () => {
  const well = { groups: 9, underReplicated: 0, withoutMajority: 0, examples: [], missingNodes: [], uncountedOn: [] }
  const kindsWith = (safety: Partial<ReplicaSafety>, more?: Partial<Symptoms>): string[] =>
    problems({ safety: { ...well, ...safety }, ...more }).map(({ kind }) => kind)
  const lacksC = { underReplicated: 1, examples: ['stock'], missingNodes: ['c'] }
  const reported = {
    groups: [group('a', 'leader', 'follower', 'silent')],
    nodes: { ...nodes, nodes: [node, { ...node, node: 'c', state: 'down' as const }] },
  }
  expect(kindsWith({})).toEqual([])
  expect(kindsWith(lacksC)).toEqual(['under-replicated', 'missing-replicas'])
  expect(kindsWith(lacksC, reported)).toEqual(['silent-node', 'under-replicated'])
  const stalled = { groups: [group(null, 'candidate', 'silent', 'silent')], stalled: ['stock'] }
  expect(kindsWith({ ...lacksC, withoutMajority: 1 }, stalled)).toEqual(['sick-group', 'missing-replicas'])
  const unimported = [{ group: 'replicated(survey)', behavior: 'survey', nodes: [] }]
  expect(problems({ safety: { ...well, unimported } })).toMatchObject([
    { kind: 'unimported-group', advice: expect.stringContaining("`troupe delete-replicated 'replicated(survey)'`") },
  ])
  expect(kindsWith({ ...lacksC, withoutMajority: 1, uncountedOn: ['c'] })).toEqual([
    'unavailable-groups',
    'uncounted-groups',
  ])
})
