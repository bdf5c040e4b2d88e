// What copies of a shard say to each other when some of it is lost, one step at a time.
import { expect, test } from 'vitest'
import { Replica } from '../src/available/protocol/replica.ts'
import type { Entry } from '../src/available/protocol/journal.ts'
import { inParts, type Message } from '../src/available/protocol/messages.ts'
import { clear, counter, mergeable, plain, register, set } from '../src/mergeable/mergeable.ts'

const post = () => mergeable({ likes: counter(), likedBy: set<string>(), title: register('') })
type Post = ReturnType<typeof post>

/** Copies that own a shard, with disks that write at once. Messages arrive when the test says so. */
class Owners {
  readonly #names: readonly string[]
  readonly #copies = new Map<string, Replica<Post>>()
  #sent: { readonly from: string; readonly to: string; readonly message: Message }[] = []
  readonly #write: number
  readonly #full: string | undefined
  readonly #disks = new Map<string, Entry[]>()
  #owners: readonly string[]
  #lives = 0
  #now = 0
  /** `full`: takes nothing that it does not own. */
  constructor(names: readonly string[], write = 2, full?: string) {
    this.#names = this.#owners = names
    this.#write = write
    this.#full = full
    for (const node of names) this.start(node, [])
  }
  /** With this on its disk. */
  start(node: string, entries: readonly Entry[]): void {
    const disk = [...entries]
    this.#disks.set(node, disk)
    const copy: Replica<Post> = new Replica<Post>({
      make: post,
      node,
      life: `${node}.${++this.#lives}`,
      owners: this.#owners,
      reach: { nodes: this.#names, owners: this.#owners.length, isWhole: true },
      write: this.#write,
      effects: {
        send: (to, message) => void this.#sent.push({ from: node, to, message: structuredClone(message) }),
        keep: entries => {
          disk.push(...structuredClone(entries))
          copy.onSaved()
        },
      },
      now: () => this.#now,
      time: () => this.#now,
      chunk: 10,
      messageDelayMs: 10,
      saved: { snapshot: undefined, entries },
      isFull: () => node === this.#full,
    })
    this.#copies.set(node, copy)
  }
  diskOf(node: string): readonly Entry[] {
    return [...this.#disks.get(node)!]
  }
  /** All others are given up. */
  own(...owners: string[]): void {
    this.#owners = owners
  }
  at(node: string): Replica<Post> {
    return this.#copies.get(node)!
  }
  shown(node: string): unknown {
    return plain(this.at(node).state('p'))
  }
  turn(node: string, does: (state: Post) => void): void {
    does(this.at(node).state('p'))
    this.at(node).ended('p', undefined, () => {})
  }
  /** Only these can reach each other. */
  reach(...nodes: string[]): void {
    const owners = this.#owners.filter(owner => nodes.includes(owner))
    const all = [...owners, ...nodes.filter(node => !owners.includes(node))]
    const absent = this.#names.filter(node => !nodes.includes(node))
    const reach = { nodes: all, owners: owners.length, absent, isWhole: nodes.length === this.#names.length }
    for (const node of nodes) this.at(node).reaches(this.#owners, reach)
  }
  /** All that is on its way arrives, and what is said to that; or what is not for one of these is lost. */
  deliver(to: readonly string[] = this.#names): void {
    while (this.#sent.length > 0)
      for (const sent of this.#sent.splice(0))
        if (to.includes(sent.to)) this.at(sent.to).receive(sent.from, sent.message)
  }
  /** Some beats, in which these hear each other. */
  beats(times: number, nodes: readonly string[] = this.#names): void {
    for (let beat = 0; beat < times; beat++) {
      this.#now += 100
      for (const node of nodes) this.at(node).announce(nodes)
      this.deliver(nodes)
    }
  }
}
const like =
  (who: string) =>
  (state: Post): void => {
    state.likes.add(1)
    state.likedBy.add(who)
  }

test('a change brings nothing of an earlier one that has not come', () => {
  const owners = new Owners(['a', 'b'])
  owners.reach('a')
  owners.turn('a', like('ann'))
  owners.deliver([])
  owners.reach('a', 'b')
  owners.turn('a', like('bob'))
  owners.deliver(['b'])
  expect(owners.shown('b')).toEqual({ likes: 1, likedBy: ['bob'], title: '' })
  owners.beats(3)
  expect(owners.shown('b')).toEqual({ likes: 2, likedBy: ['ann', 'bob'], title: '' })
})

test('who takes back what is known leaves what had not come, though something later had', () => {
  const owners = new Owners(['a', 'b'])
  owners.reach('a')
  owners.turn('a', like('ann'))
  owners.deliver([])
  owners.reach('a', 'b')
  owners.turn('a', like('bob'))
  owners.deliver(['b'])
  owners.turn('b', clear)
  owners.beats(3)
  for (const node of ['a', 'b']) expect(owners.shown(node)).toEqual({ likes: 1, likedBy: ['ann'], title: '' })
})

test('who gets a value, and not the one that it has replaced, asks for that change', () => {
  const owners = new Owners(['a', 'b'])
  owners.turn('a', state => void (state.title.value = 'first'))
  owners.deliver()
  owners.reach('a')
  owners.turn('a', state => void (state.title.value = 'second'))
  owners.deliver([])
  owners.reach('a', 'b')
  owners.turn('a', state => void (state.title.value = 'third'))
  owners.deliver(['b'])
  expect(owners.at('b').has(owners.at('a').seen)).toBe(false)
  owners.beats(3)
  expect(owners.at('b').state('p').title.all).toEqual(['third'])
})

test('an answer counts the disks that have all of its turn', () => {
  const owners = new Owners(['a', 'b'])
  owners.reach('a')
  const copies: number[] = []
  like('ann')(owners.at('a').state('p'))
  const waited = owners.at('a').suspendTurn('p')
  owners.beats(1, ['a'])
  owners.reach('a', 'b')
  owners.at('a').state('p').title.value = 'liked'
  owners.at('a').ended('p', waited, on => copies.push(on))
  owners.deliver()
  expect(copies).toEqual([1])
})

test('a copy that does not answer keeps nobody from asking the next one', () => {
  const owners = new Owners(['a', 'b', 'c'], 1)
  owners.reach('b', 'c')
  owners.turn('b', like('ann'))
  owners.deliver(['b', 'c'])
  owners.reach('a', 'b', 'c')
  owners.at('b').announce(['a'])
  owners.deliver(['a']) // it asks b, which is not there any more
  owners.beats(20, ['a', 'c'])
  expect(owners.shown('a')).toEqual({ likes: 1, likedBy: ['ann'], title: '' })
})

test('what is left of a deleted counter is dropped by its writer first', () => {
  const owners = new Owners(['a', 'b'])
  owners.turn('a', like('ann'))
  owners.deliver()
  owners.turn('b', clear)
  owners.beats(3)
  owners.at('b').tidy()
  expect([...owners.at('b').keys]).toEqual(['p'])
  owners.at('a').tidy()
  owners.beats(1)
  owners.at('b').tidy()
  expect([...owners.at('b').keys]).toEqual([])
})

test('what somebody has left in part, who has ended meanwhile, is not kept for ever', () => {
  const gives = (isLate: boolean): unknown[] => {
    const owners = new Owners(['a', 'b'], 1)
    owners.reach('a')
    owners.turn('a', like('ann'))
    owners.at('a').state('q').likes.add(1)
    owners.at('a').ended('q', undefined, () => {})
    const left = owners.at('a').handoffFor(new Map())!
    for (const part of inParts('a.1 0', left, 1)) {
      if (isLate && part.at > 0) owners.beats(601, ['b'])
      owners.at('b').tidy()
      owners.at('b').inherit('a.1', { ...part, since: left.since }, () => {})
    }
    return [...owners.at('b').keys].toSorted()
  }
  expect([gives(false), gives(true)]).toEqual([['p', 'q'], []])
})
test('who is full takes what a node of an earlier release sends, as that would wait for it', () => {
  const owners = new Owners(['a', 'b'], 2, 'b')
  owners.at('b').reaches(['a'], { nodes: ['a', 'b'], owners: 1, isWhole: true })
  owners.at('a').announce(['b'])
  owners.turn('a', like('ann'))
  owners.deliver(['b'])
  expect(owners.shown('b')).toMatchObject({ likes: 0 })
  // it names no life
  owners.at('b').receive('a', { is: 'has', names: [], seen: new Map(), at: 0, echo: undefined })
  owners.turn('a', like('bob'))
  owners.deliver(['b'])
  expect(owners.shown('b')).toMatchObject({ likes: 2 })
})

test('after an older disk was put back, sums do not go on without what only a node knows that was given up', () => {
  const owners = new Owners(['a', 'b', 'c'])
  owners.turn('a', like('ann'))
  owners.deliver()
  const older = owners.diskOf('a')
  owners.reach('a', 'b')
  owners.turn('a', like('bob'))
  owners.deliver(['a', 'b'])
  owners.start('a', older)
  owners.reach('a', 'c')
  owners.beats(3, ['a', 'c'])
  owners.own('a', 'c')
  owners.reach('a', 'c')
  owners.turn('a', like('cid'))
  owners.beats(3, ['a', 'c'])
  owners.reach('a', 'b', 'c')
  owners.beats(5)
  for (const node of ['a', 'c'])
    expect(owners.shown(node)).toEqual({ likes: 3, likedBy: ['ann', 'bob', 'cid'], title: '' })
})

test('what copies have seen does not grow with restarts, and closing a gap sends no key again', () => {
  const owners = new Owners(['a', 'b'])
  owners.at('a').state('old').likes.add(1)
  owners.at('a').ended('old', undefined, () => {})
  const sizes: number[] = []
  for (let restart = 1; restart <= 40; restart++) {
    owners.turn('a', like('ann'))
    owners.beats(3)
    sizes.push([...owners.at('b').seen.values()].flat().length)
    owners.start('a', owners.diskOf('a'))
    owners.beats(1)
  }
  owners.beats(3)
  expect(sizes.at(-1)).toBe(sizes[14])
  expect(owners.at('b').seen).toEqual(owners.at('a').seen)
  expect(owners.shown('b')).toMatchObject({ likes: 40 })
  const answers = owners.diskOf('b').flatMap(entry => (entry.is === 'news' ? [entry.news.map(({ key }) => key)] : []))
  expect(answers.length).toBeGreaterThan(20)
  expect(answers.flat()).toEqual([])
})

test('a node that was given up, and has not seen a deletion, does not say that it has dropped what was deleted', () => {
  const owners = new Owners(['a', 'b', 'c'])
  owners.turn('b', like('ann'))
  owners.deliver()
  owners.own('a', 'c')
  owners.reach('a', 'c')
  owners.turn('a', clear)
  owners.beats(3, ['a', 'c'])
  owners.reach('a', 'b', 'c')
  for (let n = 0; n < 3; n++) {
    owners.beats(1)
    for (const node of ['a', 'b', 'c']) owners.at(node).tidy()
  }
  owners.reach('b')
  owners.turn('b', like('bob'))
  owners.reach('a', 'b', 'c')
  owners.beats(5)
  for (const node of ['a', 'c']) expect(owners.shown(node)).toEqual({ likes: 1, likedBy: ['bob'], title: '' })
})

test.each(['absent', 'removed'])('an older disk loses no addition that only a stand-in has, which is %s', how => {
  const owners = new Owners(['a', 'b', 'c'])
  owners.own('a', 'b')
  owners.reach('a', 'b', 'c')
  owners.turn('a', like('ann'))
  owners.beats(3)
  const backup = owners.diskOf('a')
  owners.reach('a', 'c')
  owners.turn('a', like('bob'))
  owners.deliver(['a', 'c'])
  owners.start('a', backup)
  owners.reach('a', 'b')
  if (how === 'removed') owners.at('a').reaches(['a', 'b'], { nodes: ['a', 'b'], owners: 2, isWhole: true })
  owners.beats(3, ['a', 'b'])
  owners.turn('a', like('cy'))
  owners.beats(3, ['a', 'b'])
  owners.reach('a', 'b', 'c')
  owners.beats(10)
  for (const node of 'ab') expect(owners.shown(node)).toMatchObject({ likes: 3 })
})
