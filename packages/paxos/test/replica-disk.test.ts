// One life of a replica on its store: what leaves when, and what ends it.
import type { ReplicaEffect } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { Store } from '../src/disk/store.ts'
import { SimDisk } from './simulation/disk.ts'
import { Random } from './fixtures/random.ts'

type Effect = ReplicaEffect<string, string>
const ballot = { round: 1, node: 'a' }
const persist = (round = 1, { node } = ballot): Effect => ({
  do: 'persist',
  record: { promised: { round, node }, decided: 0 },
})
/** For this a log never has room already. */
const large = { ...ballot, node: 'a'.repeat(1_000) }
const send = (to: string, ahead = false): Effect => {
  return { do: 'send', to, message: { kind: 'fetch', decided: 0 }, ahead }
}
const reply: Effect = { do: 'reply', id: 1, outcome: { kind: 'done', reply: 'yes' } }

class Setting {
  readonly later: (() => void)[] = []
  readonly disk = new SimDisk(new Random(1), run => this.later.push(run))
  readonly store = new Store(this.disk, { segment: 10_000, reserve: 1_000 })
  readonly said: string[] = []
  constructor() {
    this.drain()
    this.store.hasRoom(() => {})
    this.drain()
  }
  drain(): void {
    while (this.later.length > 0) this.later.shift()!()
  }
  live(name: string) {
    return this.store.live<string, string>(name, {
      deliver: effect => void this.said.push(`${name} ${effect.do === 'send' ? effect.to : effect.do}`),
      failed: error => void this.said.push(`${name} ${error.code}`),
    })
  }
}

test('a message leaves once all is on disk that was to be stored before it; replies and what is ahead leave at once', () => {
  const setting = new Setting()
  const life = setting.live('r')
  life.perform([send('b', true), persist(), send('c'), reply])
  life.perform([send('d')])
  expect(setting.said).toEqual(['r b', 'r reply'])
  setting.drain()
  expect(setting.said).toEqual(['r b', 'r reply', 'r c', 'r d'])
  life.perform([send('e')])
  expect(setting.said.at(-1)).toBe('r e')
})
test('what a delivery makes the replica do is stored behind what it was about to store', () => {
  const setting = new Setting()
  const life = setting.store.live<string, string>('r', {
    deliver: effect => effect.do === 'reply' && life.perform([persist(2)]),
    failed: () => {},
  })
  life.perform([reply, persist(1)])
  life.end()
  setting.drain()
  expect(setting.live('r').stored.promised).toEqual({ ...ballot, round: 2 })
  expect(() => setting.store.forget('r')).toThrow("replica 'r' lives")
})
test('all that comes while a sync is under way shares the next one', () => {
  const setting = new Setting()
  const lives = Array.from({ length: 50 }, (_, n) => setting.live(`r${n}`))
  const before = setting.disk.syncs
  for (const life of lives) life.perform([persist(), send('b')])
  setting.drain()
  expect(setting.said).toHaveLength(50)
  expect(setting.disk.syncs - before).toBe(2)
})
test('a sync that fails ends all lives, and nothing that waited for it leaves', () => {
  const setting = new Setting()
  const [one, other] = [setting.live('one'), setting.live('other')]
  one.perform([persist(), send('b')])
  setting.disk.isFailing = true
  setting.drain()
  expect(setting.said).toEqual(['one failed', 'other failed'])
  other.perform([persist(), send('b'), reply])
  setting.drain()
  expect(setting.said).toHaveLength(2)
  expect(() => setting.live('one')).toThrow('has not stored what it should have')
})
test('a full disk ends the lives that were storing something; they begin again with what was stored before', () => {
  const setting = new Setting()
  const [one, other] = [setting.live('one'), setting.live('other')]
  one.perform([persist(1)])
  setting.drain()
  setting.disk.capacity = setting.disk.bytes + 10
  one.perform([persist(2, large), send('b')])
  setting.drain()
  expect(setting.said).toEqual(['one full'])
  let hasRoom = true
  setting.store.hasRoom(answer => (hasRoom = answer))
  setting.drain()
  expect(hasRoom).toBe(false)
  // it has nothing to store
  other.perform([send('c')])
  other.perform([persist(), send('d')])
  expect(setting.said.slice(1)).toEqual(['other c', 'other full'])

  setting.disk.capacity = Infinity
  setting.store.hasRoom(answer => (hasRoom = answer))
  setting.drain()
  expect(hasRoom).toBe(true)
  const again = setting.live('one')
  expect(again.stored.promised).toEqual({ ...ballot, round: 1 })
  again.perform([persist(2), send('e')])
  setting.drain()
  expect(setting.said.at(-1)).toBe('one e')
})
test('a replica has one life at a time, and one that has ended says and stores nothing', () => {
  const setting = new Setting()
  const life = setting.live('r')
  expect(() => setting.live('r')).toThrow("replica 'r' lives already")
  life.perform([persist(1), send('b')])
  life.end()
  life.perform([persist(2), send('c'), reply])
  setting.drain()
  expect(setting.said).toEqual([])
  expect(setting.live('r').stored.promised).toEqual({ ...ballot, round: 1 })
})
