// Each sickness of a cluster is found by the view `problems`, and mended by an action on the subject that it names.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type Inspector, type ViewResult } from '@troupe/actors/dashboard'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { HOT_PRODUCT } from '../fixtures/shop.ts'
import { type SickCluster, startSickCluster } from '../fixtures/sick-cluster.ts'

const patient = { timeout: 30_000, interval: 250 }
let cluster: SickCluster
let inspector: Inspector
beforeAll(async () => {
  cluster = await startSickCluster()
  inspector = connect(cluster)
}, 120_000)
afterAll(() => cluster.close())

type Problem = ViewResult<'problems'>['problems'][number]
type ProblemKind = Problem['kind']
type Subject = Problem['subject']

const subjectsOf = async (kind: ProblemKind): Promise<Subject[]> =>
  (await inspector.view('problems')).problems.filter(one => one.kind === kind).map(({ subject }) => subject)
/** Waits until a problem has this subject, runs `mend` on it, and waits until no problem of the kind is left. */
async function mended<S extends Subject>(
  kind: ProblemKind,
  subject: S,
  mend: (subject: Omit<S, 'kind'>) => Promise<unknown>,
) {
  await expect.poll(() => subjectsOf(kind), patient).toContainEqual(subject)
  const { kind: _, ...fields } = subject
  await mend(fields)
  await expect.poll(() => subjectsOf(kind), patient).toEqual([])
}

test('a hot key names its caller, and cools when that has ended', async () => {
  await mended('hot-actor', { kind: 'actor', target: { group: 'product', key: HOT_PRODUCT } }, async ({ target }) => {
    const { actor } = await inspector.view('actor', target)
    const node = actor!.node === 'b' ? 'c' : 'b'
    await inspector.act('move', { target, node })
    const callers = async () => (await inspector.view('actor', target)).actor
    await expect.poll(callers, patient).toMatchObject({ node, callers: [{ peer: { label: 'price scraper' } }] })
    await inspector.act('end', { target: (await callers())!.callers[0]!.peer!.target })
  })
})

test('a full mailbox shows what waits in it, and goes with its actor', async () => {
  const { actors } = await inspector.view('actors', { by: 'mailbox', limit: 1 })
  await mended('full-mailbox', { kind: 'actor', target: actors[0]!.target }, async ({ target }) => {
    const { actor } = await inspector.view('actor', target)
    expect(actor).toMatchObject({
      label: 'mailer',
      capacity: 200,
      turn: { handler: 'send' },
      mailbox: [{ handler: 'send' }],
    })
    await inspector.act('end', { target })
  })
})

test('a held lock of a replicated server is broken, and its waiters get it in turn', async () => {
  await mended('held-lock', { kind: 'lock', server: 'locks', lock: 'nightly export' }, async subject => {
    const token = String(cluster.held.token)
    const waiters = [{ owner: 'invoice run' }, { owner: 'tax report' }]
    expect((await inspector.view('locks')).locks).toMatchObject([
      { holders: [{ owner: 'export job', token }], waiters },
    ])
    await expect(inspector.act('breakLock', { ...subject, token: '1' })).rejects.toMatchObject({ code: 'not-found' })
    await inspector.act('breakLock', { ...subject, token })
  })
  expect(await Promise.all(cluster.waiters)).toEqual(['invoice run', 'tax report'])
})

test('a stuck run shows its steps and its reason, and can be resumed or cancelled', async () => {
  await mended('stuck-run', { kind: 'run', group: 'order', key: '1042' }, async run => {
    expect((await inspector.view('run', run)).run).toMatchObject({
      reason: expect.stringContaining('city'),
      input: { text: '{ item: "copper-pan", price: 8900 }' },
      steps: [{ name: 'charge card', status: 'done', result: { text: '"paid 8900"' } }, { name: 'reserve item' }],
    })
    const { problems } = await inspector.view('problems')
    expect(problems.find(({ kind }) => kind === 'stuck-run')!.text).toMatch(/is stuck: .*city/)
    await inspector.act('resume', run)
    await inspector.act('cancel', run)
  })
  const steps = async () => (await inspector.view('run', { group: 'order', key: '1042' })).run
  await expect
    .poll(steps, patient)
    .toMatchObject({ status: 'cancelled', steps: [{}, {}, { kind: 'undo', status: 'done' }] })
  await expect(inspector.act('resume', { group: 'order', key: '1042' })).rejects.toThrow('it is not stuck')
  await expect(inspector.act('cancel', { group: 'subscription', key: 'ann' })).rejects.toThrow('there is no run')
})

test('runs are listed by status in pages, and a signal ends the one that waits', async () => {
  const first = await inspector.view('runs', { limit: 3 })
  const second = await inspector.view('runs', { limit: 3, after: first.next! })
  const listed = [...first.runs, ...second.runs].map(({ key, status }) => `${key} ${status}`)
  expect(listed).toEqual(['1043 running', '1042 cancelled', '1039 done', '1040 done', '1041 done'])
  expect([second.next, first.counts]).toEqual([
    null,
    expect.arrayContaining([{ group: 'order', status: 'done', count: 3 }]),
  ])
  await inspector.act('signal', { group: 'order', key: '1043', name: 'shipped', value: 'parcel 7' })
  expect(await cluster.orders.at('1043').ask.result()).toMatchObject({ parcel: 'parcel 7' })
  await cluster.orders.at('1044').ask.start({ item: 'mug', price: 1, address: { city: 'Oslo' } })
  await inspector.act('cancel', { group: 'order', key: '1044', force: true })
  const { run } = await inspector.view('run', { group: 'order', key: '1044' })
  expect([run!.status, run!.steps.some(({ kind }) => kind === 'undo')]).toEqual(['cancelled', false])
})

test('a failing reminder is retried once its cause is gone, and another is discarded', async () => {
  const reminders = (await inspector.view('messages', { only: 'reminders' })).messages
  expect(reminders.map(({ key, rule }) => [key, rule])).toEqual(
    ['ann', 'bob', 'cleo', 'dan'].map(key => [key, key === 'bob' ? null : 'every 30 d']),
  )
  const message = { kind: 'message', group: 'subscription', name: 'renew' } as const
  await mended('failing-message', { ...message, key: 'bob' }, async ({ group, key, name }) => {
    await inspector.act('call', { target: { group, key }, handler: 'updateCard' })
    // Its own next attempt may come first.
    await inspector
      .act('retry', { group, key, name })
      .catch((error: unknown) => expect(error).toMatchObject({ code: 'not-found' }))
  })
  await inspector.act('call', { target: { actor: 'subscription/eve' }, handler: 'subscribe', args: ['expired'] })
  await mended('failing-message', { ...message, key: 'eve' }, subject => inspector.act('discard', subject))
  const stateOf = async (key: string) =>
    (await inspector.view('actor', { group: 'subscription', key })).stored?.state.text
  expect([await stateOf('bob'), await stateOf('eve')]).toEqual([
    '{ card: "valid", renewals: 1 }',
    '{ card: "expired", renewals: 0 }',
  ])
})

test('looking at a key starts nothing, and the store lists the keys that it has', async () => {
  expect(await inspector.view('actor', { group: 'subscription', key: 'zoe' })).toMatchObject({
    actor: null,
    stored: null,
  })
  const { keys, next } = await inspector.view('keys', { group: 'subscription', limit: 3 })
  const rest = await inspector.view('keys', { group: 'subscription', after: next! })
  expect([...keys, ...rest.keys].map(({ key }) => key)).toEqual(['ann', 'bob', 'cleo', 'dan', 'eve'])
  expect((await inspector.view('stored')).groups).toMatchObject([
    { group: 'order', workflow: true, keys: 6 },
    { group: 'subscription', workflow: false, keys: 5, failing: 0 },
  ])
})

test('each shard has its node', async () => {
  const shards = async () => (await inspector.view('shards')).groups.find(({ group }) => group === 'product')!.shards
  await expect.poll(async () => (await shards()).map(({ shard }) => shard), patient).toEqual([...Array(12).keys()])
  expect(new Set((await shards()).map(({ node }) => node))).toEqual(new Set(['a', 'b', 'c']))
})

test('a replicated actor shows its own handlers and state, and gets a new replica', async () => {
  const handlers = async () => {
    await cluster.warehouse.ask.take(0)
    const { behaviors } = await inspector.view('behaviors')
    return behaviors.find(({ behavior }) => behavior === 'stock (replica)')!.handlers.map(({ handler }) => handler)
  }
  await expect.poll(handlers, patient).toEqual(['take'])
  await inspector.act('replaceReplica', { group: 'stock', from: 'c', to: 'c' })
  const replicas = ['a', 'b', 'c'].map(node => ({ node, votes: true, lag: 0 }))
  const groups = async () => (await inspector.view('groups', { search: 'sto' })).groups
  await expect.poll(groups, patient).toMatchObject([{ group: 'stock', leader: expect.any(String), replicas }])
  expect((await inspector.view('actor', { actor: 'stock' })).actor!.state.text).toBe('{ items: 4988 }')
  await expect(inspector.act('end', { target: { actor: 'stock' } })).rejects.toThrow('replace one of its replicas')
})

test('a backup has all nodes and the store, and the mended cluster has no problems', async () => {
  const folder = join(cluster.folder, 'backup')
  expect((await inspector.act('backup', { folder })).message).not.toContain('lacks')
  expect(
    ['a/replicas', 'b/replicas', 'c/replicas', 'store.sqlite'].filter(path => !existsSync(join(folder, path))),
  ).toEqual([])
  await expect(inspector.act('backup', { folder })).rejects.toThrow('exists already')
  await expect.poll(async () => (await inspector.view('problems')).problems, patient).toEqual([])
})
