// The store of a node on a simulated disk: random records of several replicas, and crashes, power cuts, full disks,
// failing syncs and damage at any time. Each replica must find what `stored` makes of its records up to some point,
// which is none before its last sync.
import { isDeepStrictEqual } from 'node:util'
import { emptyStore, type Stored, stored, type StoreEffect } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { StoreError } from '@troupe/actors/hosting'
import { Store } from '../src/disk/store.ts'
import { founders } from '../src/membership.ts'
import { SimDisk } from './simulation/disk.ts'
import { Random } from './fixtures/random.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 150)
type Effect = StoreEffect<Uint8Array>
const MEMBERS = founders(['a', 'b', 'c'])

/** What a replica could want stored next, whatever it is. */
function next(random: Random, before: Stored<Uint8Array>): Effect {
  const { first, votes, decided, promised = { round: 0, node: 'a' } } = before
  const end = first + votes.length - 1
  const ballot = random.chance(0.1) ? { round: promised.round + 1, node: random.pick(['a', 'b']) } : promised
  const kind = random.below(20)
  if (kind === 0) return { do: 'persist', record: { promised: ballot, decided } }
  if (kind < 3 && decided > 0) {
    const isAhead = random.chance(0.2)
    const slot = isAhead ? end + random.below(5) : decided
    const from = isAhead ? slot + 1 : Math.max(first, slot - random.below(6))
    const state = Buffer.alloc(random.below(300), slot)
    return {
      do: 'snapshot',
      snapshot: { slot: Math.max(slot, decided), time: slot, members: MEMBERS, sessions: [], state },
      first: Math.max(from, first),
    }
  }
  const from = decided + 1 + random.below(end - decided + 1)
  const made = Array.from({ length: 1 + random.below(random.chance(0.1) ? 40 : 3) }, (_, at) => {
    const command = Buffer.alloc(random.below(60), from + at)
    return {
      ballot,
      value: { kind: 'command' as const, time: from + at, session: 1, number: from + at, answered: 1, command },
    }
  })
  const last = Math.max(end, from + made.length - 1)
  const known = random.chance(0.5) ? decided : Math.min(last, decided + random.below(4))
  return { do: 'persist', record: { promised: ballot, from, votes: made, decided: known } }
}

class Course {
  readonly random: Random
  readonly disk: SimDisk
  readonly #later: (() => void)[] = []
  store!: Store
  /** What each replica has had on disk after each of its records, and which of these was synced last. */
  readonly states = new Map<string, Stored<Uint8Array>[]>()
  readonly synced = new Map<string, number>()
  readonly sums = { records: 0, crashes: 0, full: 0, failed: 0 }

  readonly #segment: number
  constructor(seed: number, segment = 3_000) {
    this.#segment = segment
    this.random = new Random(seed)
    this.disk = new SimDisk(this.random, run => this.#later.push(run))
    this.open()
  }
  open(): void {
    this.#later.length = 0
    this.disk.capacity = Infinity
    this.disk.isFailing = false
    this.store = new Store(this.disk, { segment: this.#segment, reserve: 3_000 })
    this.drain()
    this.store.hasRoom(() => {})
    this.drain()
  }
  drain(): void {
    while (this.#later.length > 0) this.#later.shift()!()
  }
  write(): void {
    const name = this.random.pick(['a', 'b', 'c'])
    const states = this.states.get(name) ?? [emptyStore]
    this.states.set(name, states)
    const effects = Array.from({ length: 1 + this.random.below(3) }, () => {
      const effect = next(this.random, states.at(-1)!)
      states.push(stored(states.at(-1)!, effect))
      return effect
    })
    this.sums.records += effects.length
    const at = states.length - 1
    this.store.write(name, effects)
    this.store.whenSynced(error => error === undefined && this.synced.set(name, at))
  }
  step(): void {
    this.#later.shift()?.()
  }
  /** Each replica is as it was at some time since its last sync. Goes on from there. */
  check(): void {
    for (const [name, states] of this.states) {
      const found = this.store.load<Uint8Array>(name) ?? emptyStore
      const from = this.synced.get(name) ?? 0
      if (!states.some((state, at) => at >= from && isDeepStrictEqual(found, state)))
        throw new Error(`${name} is none of what it was after ${from} to ${states.length - 1} records: ${shown(found)}`)
      this.states.set(name, [found])
      this.synced.set(name, 0)
    }
  }
}
const shown = ({ votes, ...rest }: Stored<Uint8Array>): string => JSON.stringify({ ...rest, votes: votes.length })

test('whatever crashes, each replica finds what it had stored, up to its last sync at least', () => {
  const sums = { records: 0, crashes: 0, full: 0, failed: 0 }
  for (let seed = 0; seed < SEEDS; seed++) {
    const course = new Course(seed)
    const { random, disk } = course
    disk.isSlow = seed % 2 === 1
    try {
      for (let n = 0; n < 300; n++) {
        const kind = random.below(100)
        if (kind < 50) {
          try {
            course.write()
          } catch (error) {
            if (!(error instanceof StoreError)) throw error
            course.sums[error.code as 'full' | 'failed']++
            if (error.code === 'failed') disk.crash(random.chance(0.5))
            course.open()
            course.check()
          }
        } else if (kind < 96) course.step()
        else if (kind < 98) {
          course.sums.crashes++
          disk.crash(random.chance(0.5))
          course.open()
          course.check()
        } else if (kind === 98) disk.capacity = disk.bytes + random.below(2_000)
        else disk.isFailing = true
      }
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
    for (const key of Object.keys(sums) as (keyof typeof sums)[]) sums[key] += course.sums[key]
  }
  for (const count of Object.values(sums)) expect(count).toBeGreaterThan(SEEDS / 10)
})

test('what is not needed any more goes, and what one replica has not touched for long stays', () => {
  const course = new Course(1)
  const { disk, store } = course
  const state = Buffer.alloc(500, 1)
  const vote = (slot: number) => ({ ballot: { round: 1, node: 'a' }, value: { kind: 'open' as const, time: slot } })
  const idle = [{ do: 'persist', record: { from: 1, votes: [vote(1), vote(2)], decided: 1 } }] as const
  store.write('idle', idle)
  let most = 0
  for (let slot = 1; slot <= 5_000; slot++) {
    store.write('busy', [{ do: 'persist', record: { from: slot, votes: [vote(slot)], decided: slot } }])
    if (slot % 20 === 0)
      store.write('busy', [
        { do: 'snapshot', snapshot: { slot, time: 0, members: MEMBERS, sessions: [], state }, first: slot - 5 },
      ])
    if (slot % 7 === 0) course.drain()
    most = Math.max(most, disk.bytes)
  }
  // twice what is needed, and three files, one of which is the reserve
  expect(most).toBeLessThan(20_000)
  expect(store.load('idle')).toEqual(idle.reduce(stored, emptyStore))
})

// It was taken for damaged, and a snapshot was lost for good
test('what is being written again, as its file is to go, can be read meanwhile', () => {
  const course = new Course(1)
  const { disk, store } = course
  const snapshot = (slot: number): Effect => {
    const state = Buffer.alloc(500, slot)
    return { do: 'snapshot', snapshot: { slot, time: 0, members: MEMBERS, sessions: [], state }, first: slot + 1 }
  }
  store.write('idle', [snapshot(1)])
  course.drain()
  disk.isSlow = true
  for (let slot = 1; slot <= 100; slot++) {
    store.write('busy', [snapshot(slot)])
    for (let steps = 0; steps < 10; steps++, course.step())
      expect(store.load('idle')).toEqual(stored(emptyStore, snapshot(1)))
  }
  expect(disk.list()).not.toContain('0000000001.log')
  expect(store.takeDamage()).toEqual([])
})

test('a damaged vote at the end is not taken for torn, whatever is torn behind it', () => {
  const course = new Course(1)
  const { disk } = course
  const promised = { round: 7, node: 'a' }
  const command = Buffer.alloc(50, 'v')
  const value = { kind: 'command' as const, time: 0, session: 1, number: 1, answered: 1, command }
  course.store.write('a', [
    { do: 'persist', record: { promised, from: 1, votes: [{ ballot: promised, value }], decided: 0 } },
  ])
  course.drain()
  const file = disk.open('0000000001.log')
  file.write([Buffer.from('w')], Buffer.from(file.read(0, file.size)).indexOf(command) + 9, true, () => {})
  for (const room of [60, 0]) {
    course.open()
    disk.capacity = disk.bytes + room
    course.store.write('a', [{ do: 'persist', record: { promised: { round: 8, node: 'a' }, decided: 0 } }])
    course.drain()
    disk.crash(true)
  }
  course.open()
  expect(course.store.load('a')).toMatchObject({ promised, votes: [], damage: { upTo: 1 } })
})

test('a note that can be read, and is not on disk, leaves no gap', () => {
  const course = new Course(1)
  const { disk } = course
  const { id } = course.store
  const promise = (round: number): void =>
    course.store.write('a', [{ do: 'persist', record: { promised: { round, node: 'a' }, decided: 0 } }])
  promise(1)
  course.drain()
  // something torn lies behind the last batch, as the disk is full, and then it cannot sync
  disk.capacity = disk.bytes + 60
  promise(2)
  course.drain()
  disk.crash(false)
  disk.capacity = Infinity
  disk.isFailing = true
  course.store = new Store(disk)
  course.drain()
  disk.crash(false)
  course.open()
  promise(3)
  course.drain()
  disk.crash(true)
  course.open()
  expect(course.store.load('a')).toMatchObject({ promised: { round: 3 } })
  expect(course.store.id).toBe(id)
})

// ── room for more ─────────────────────────────────────────────────────────────────────────────────────────────────
const LOG = '0000000001.log'
const promising = (round: number): StoreEffect<Uint8Array> => ({
  do: 'persist',
  record: { promised: { round, node: 'a' }, decided: 0 },
})
/** A store whose last batch went into room, with what was on disk before, note and all, and as soon as it was synced. */
function inRoom() {
  const course = new Course(1, 20_000)
  const { disk } = course
  course.store.write('a', [promising(7)])
  course.drain()
  disk.open(LOG).write([], 0, true, () => {})
  course.drain()
  const others = disk.copy()
  const before = others.get(LOG)!
  let after = before
  course.store.write('a', [promising(8)])
  course.store.whenSynced(() => (after = disk.copy().get(LOG)!))
  course.drain()
  /** Opens the store with these bytes in place of the log. */
  const openWith = (log: Uint8Array): Stored<Uint8Array> | undefined => {
    disk.restore(new Map([...others, [LOG, log]]))
    disk.isCopy = false
    course.open()
    return course.store.load<Uint8Array>('a')
  }
  return { course, before, after, openWith }
}

test('a log does not grow with each batch, and only the last file has room behind its end', () => {
  const course = new Course(1, 20_000)
  const { disk } = course
  const sizes = new Map<string, Set<number>>()
  for (let round = 1; round <= 500; round++) {
    course.store.write('a', [promising(round)])
    course.drain()
    for (const name of disk.list().filter(name => name.endsWith('.log')))
      sizes.set(name, (sizes.get(name) ?? new Set()).add(disk.open(name).size))
  }
  expect(sizes.size).toBeGreaterThan(2)
  for (const all of sizes.values()) expect(all.size).toBeLessThan(40)
  const logs = disk.list().filter(name => name.endsWith('.log'))
  const haveRoom = logs
    .map(name => disk.open(name))
    .map(file => file.read(file.size - 100, 100).every(byte => byte === 0))
  expect(haveRoom).toEqual([false, true])
})

test('a batch that is torn at any byte is there as a whole, or as if it never had been', () => {
  const { course, before, after, openWith } = inRoom()
  const first = before.findIndex((byte, at) => byte !== after[at])
  const end = after.findLastIndex(byte => byte !== 0) + 1
  expect(before).toHaveLength(after.length)
  expect(end).toBeLessThan(after.length)
  const found = new Set<number>()
  for (let at = first; at <= end; at++) {
    for (const [front, back] of [
      [after, before],
      [before, after],
    ] as const) {
      // prettier-ignore
      const { promised, damage } = openWith(Uint8Array.of(...front.subarray(0, at), ...back.subarray(at)))!
      expect(damage).toBeUndefined()
      found.add(promised!.round)
      course.store.write('a', [promising(9)])
      course.drain()
      course.open()
      expect(course.store.load('a')).toMatchObject({ promised: { round: 9 } })
    }
  }
  expect(found).toEqual(new Set([7, 8]))
})

// All of it was cut off then, and the file was written to again, but left with its room for another one
test('a file whose first batch is torn at any byte begins again', () => {
  const course = new Course(1)
  const { disk } = course
  const ballot = { round: 1, node: 'a' }
  const vote = { ballot, value: { kind: 'open' as const, time: 1 } }
  const name = '0000000002.log'
  let torn: ReadonlyMap<string, Uint8Array> = new Map()
  for (let slot = 1; !torn.has(name); slot++) {
    course.store.write('a', [{ do: 'persist', record: { promised: ballot, from: slot, votes: [vote], decided: slot } }])
    course.store.whenSynced(() => (torn = disk.copy()))
    course.drain()
  }
  const log = torn.get(name)!
  const end = log.findLastIndex(byte => byte !== 0) + 1
  for (let at = 0; at < end; at++) {
    disk.restore(new Map([...torn, [name, log.slice().fill(0, Math.max(0, at - 60), at)]]))
    disk.isCopy = false
    course.open()
    for (const round of [2, 3]) {
      course.store.write('a', [promising(round)])
      course.drain()
    }
    course.open()
    expect(course.store.load('a')).toMatchObject({ promised: { round: 3 } })
    expect(course.store.takeDamage()).toEqual([])
  }
})

test('a batch whose end was torn has both ends again once it was found', () => {
  const { course, after, openWith } = inRoom()
  const { disk } = course
  const torn = after.slice()
  const end = after.findLastIndex(byte => byte !== 0) + 1
  torn.fill(0, end - 20)
  expect(openWith(torn)).toMatchObject({ promised: { round: 8 } })
  const log = disk.open(LOG)
  const bytes = Buffer.from(log.read(0, log.size))
  expect(bytes.subarray(0, end)).toEqual(Buffer.from(after.subarray(0, end)))
})

test('zeros at the end of a file that another one follows are damage', () => {
  const course = new Course(1)
  const { disk } = course
  for (let round = 1; round <= 30; round++) {
    course.store.write('a', [promising(round)])
    course.drain()
  }
  const log = disk.open(LOG)
  expect(disk.list()).toContain('0000000002.log')
  log.write([new Uint8Array(500)], log.size - 500, true, () => {})
  course.open()
  expect(course.store.takeDamage()).toEqual([expect.stringContaining(LOG)])
})

/** What was found of a replica says nothing that was not so, and says what is missing. */
function compare(found: Stored<Uint8Array>, before: Stored<Uint8Array>): void {
  const { first, votes, damage } = found
  const at = (slot: number): unknown => before.votes[slot - before.first]
  const end = before.first + before.votes.length - 1
  expect(found.promised).toEqual(before.promised)
  expect(found.decided).toBeLessThanOrEqual(before.decided)
  if (found.snapshot !== undefined) expect(found.snapshot).toEqual(before.snapshot)
  for (const [n, vote] of votes.entries()) expect(vote).toEqual(at(first + n))
  for (const [n, vote] of (damage?.rest ?? []).entries()) expect(vote).toEqual(at(damage!.upTo + 1 + n))
  expect(damage === undefined ? first + votes.length - 1 : damage.upTo + damage.rest.length).toBe(end)
  if (found.snapshot === undefined && before.snapshot !== undefined && before.first > 1)
    expect(damage?.upTo).toBeGreaterThanOrEqual(before.first - 1)
}

test('damage is found wherever it is, and says which votes are lost; those that are learned again are there', () => {
  const sums = { damaged: 0, whole: 0, lost: 0 }
  for (let seed = 0; seed < SEEDS; seed++) {
    const course = new Course(seed)
    const { random, disk, states } = course
    try {
      for (let n = 0; n < 60; n++) {
        course.write()
        if (random.chance(0.5)) course.drain()
      }
      course.drain()
      const length = random.chance(0.7) ? 1 : random.below(3_000)
      const { id } = course.store
      disk.damage(length)
      course.open()
      for (const [name, all] of states) {
        const before = all.at(-1)!
        let found: Stored<Uint8Array> | undefined
        try {
          found = course.store.load<Uint8Array>(name)
        } catch (error) {
          // only where much is gone: all is said twice
          if (!(error instanceof StoreError && error.code === 'lost') || length === 1) throw error
          sums.lost++
          continue
        }
        if (found === undefined) {
          expect(course.store.id).not.toBe(id)
          sums.lost++
          continue
        }
        compare(found, before)
        if (found.damage === undefined) {
          sums.whole++
          continue
        }
        sums.damaged++
        const { snapshot, first, votes } = before
        if (snapshot !== undefined) course.store.write<Uint8Array>(name, [{ do: 'snapshot', snapshot, first }])
        course.store.write<Uint8Array>(name, [
          { do: 'persist', record: { from: first, votes, decided: before.decided } },
        ])
      }
      course.drain()
      course.open()
      for (const [name, all] of states) {
        try {
          const found = course.store.load<Uint8Array>(name)
          if (found === undefined) continue
          expect(found).not.toHaveProperty('damage')
          compare(found, all.at(-1)!)
        } catch (error) {
          if (!(error instanceof StoreError)) throw error
        }
      }
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
  }
  expect(sums.damaged).toBeGreaterThan(SEEDS / 10)
  expect(sums.whole).toBeGreaterThan(SEEDS)
  expect(sums.lost).toBeLessThan(SEEDS / 10)
})

test('a store whose logs have more metadata than fits a segment does not start a file for each write', () => {
  const course = new Course(1)
  const write = (log: number): void => course.store.write(`log ${log}`, [{ do: 'persist', record: { decided: 0 } }])
  for (let log = 0; log < 200; log++) write(log)
  const files = new Set<string>()
  for (let log = 0; log < 20; log++) {
    write(log)
    course.drain()
    for (const name of course.disk.list()) if (name.endsWith('.log')) files.add(name)
  }
  expect(files.size).toBeLessThan(4)
})
