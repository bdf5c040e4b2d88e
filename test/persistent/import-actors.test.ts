// `importActors` in a simulation: interruptions, timers, refs to replicated groups, and what it refuses.
import { behavior, type Keyed, type Ref } from '@troupe/actors'
import type { StoredActor } from '@troupe/actors/hosting'
import { importActors, keysOf, persistent, remind } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const note = behavior(import.meta, {
  name: 'note',
  version: 2,
  state: (): unknown => null,
  upgrade: (from, old) => `${old} of version ${from}`,
  handlers: {
    read: ctx => ctx.state,
    write: (ctx, value: unknown) => void (ctx.state = value),
    cancel: (ctx, timer: number) => remind(ctx, 'write', { id: String(timer), cancel: true }),
    self: ctx => ctx.self,
    now: ctx => ctx.now(),
  },
})
const notes = persistent(note)
const actor = (key: string, state: unknown, more: Partial<StoredActor> = {}): StoredActor => ({
  key,
  state,
  version: 2,
  timers: [],
  ...more,
})

test('an import that a crash interrupts can be repeated, and a repeat overwrites nothing', async () => {
  const all = Array.from({ length: 600 }, (_, at) => actor(`key ${at}`, at))
  await simulate(1, async first => {
    const crashed = first.store.crashAt(1, 'after')
    importActors(first, notes, all).catch(() => {})
    await crashed
    const sim = first.restart()
    const { imported, existing } = await importActors(sim, notes, all)
    expect([imported > 0, existing > 0, imported + existing]).toEqual([true, true, 600])
    const group = await sim.spawn(sharded(notes, { shards: 2 }))
    expect(await Array.fromAsync(keysOf(group))).toHaveLength(600)
    await group.at('key 7').ask.write('newer')
    expect(await importActors(sim, notes, all)).toEqual({ imported: 0, existing: 600 })
    await group.at('key 7').stop()
    expect([await group.at('key 7').ask.read(), await group.at('key 599').ask.read()]).toEqual(['newer', 599])
  })
})

test('a commit that the store has not answered at the close is reported as perhaps stored', async () => {
  await simulate(1, async sim => {
    await importActors(sim, notes, [actor('ann', 1)])
    sim.store.isDown = true
    const importing = importActors(sim, notes, [actor('bob', 2)]).catch((error: unknown) => error)
    await sim.sleep(100)
    await sim.close().catch(() => {})
    expect(await importing).toMatchObject({ code: 'not-stored', ran: 'unknown' })
  })
})

test('an older state is upgraded when its key wakes; a timer fires by itself, unless its number cancels it', async () => {
  await simulate(1, async sim => {
    const at = (await (await sim.spawn(note)).ask.now()) + 3_000
    const timers = [{ id: 7, handler: 'write', args: ['fired'], at }]
    const actors = [actor('old', 'text', { version: 1 }), actor('due', '', { timers }), actor('off', '', { timers })]
    await importActors(sim, notes, actors, { name: 'pages' })
    const group = await sim.spawn(sharded(notes, { name: 'pages', shards: 2 }))
    await group.at('off').ask.cancel(7)
    await sim.sleep(5_000)
    const states = await Promise.all(actors.map(({ key }) => group.at(key).ask.read()))
    expect(states).toEqual(['text of version 1', 'fired', ''])
  })
})

test('refs to replicated groups lead where the option says, and are refused without it', async () => {
  await simulate(1, async sim => {
    const alone = replicated(note, { durable: false, replicas: 1 })
    const [old, kept] = [await sim.spawn(sharded(alone, { shards: 2 })), await sim.spawn(alone)]
    await kept.ask.write('replicated')
    const state = { group: old, byKey: old.at('bob'), self: await old.at('bob').ask.self(), kept }
    const actors = [actor('ann', state), actor('bob', 'persistent')]
    await expect(importActors(sim, notes, actors)).rejects.toThrow(/key 'ann' .* replicated group 'replicated\(note\)'/)
    await importActors(sim, notes, actors, { name: 'pages', refs: { 'replicated(note)': 'pages', note: null } })

    const pages = await sim.spawn(sharded(notes, { name: 'pages', shards: 2 }))
    const { group, ...refs } = (await pages.at('ann').ask.read()) as { group: Keyed<typeof note> }
    const targets = [group.at('bob'), ...Object.values<Ref<typeof note>>(refs)]
    expect(await Promise.all(targets.map(ref => ref.ask.read()))).toEqual([
      ...Array(3).fill('persistent'),
      'replicated',
    ])
  })
})

test('what could not run is refused with its key', async () => {
  await simulate(1, async sim => {
    const refusalOf = (one: StoredActor) => importActors(sim, notes, [one]).catch((error: Error) => error.message)
    expect(await refusalOf(actor('ann', { peer: await sim.spawn(note) }))).toMatch(/key 'ann' .*state\.peer/)
    expect(await refusalOf(actor('ann', 0, { version: 3 }))).toMatch('its version is 3')
    expect(await refusalOf(actor('ann', 0, { timers: [{ id: 1, handler: 'gone', args: [], at: 0 }] }))).toMatch(
      "'gone'",
    )
    expect(await refusalOf({ key: 'ann', state: 0, version: 1 } as StoredActor)).toMatch('add timers: []')
    expect(await refusalOf(actor('a\0', 0))).toMatch('without NUL')
    await expect(importActors(sim, note, [])).rejects.toThrow('must be persistent(behavior)')
  })
})
