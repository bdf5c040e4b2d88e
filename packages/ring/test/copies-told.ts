// What clients of copies (copies-world.ts) were told, and what must be true of it in the end.
//
// It looks at this: an answered change is there, unless as many disks were lost as had it; all owners show the same; what
// was deleted stays deleted; sums are exact.
import { deepStrictEqual } from 'node:assert'
import type { Replica } from '../src/available/protocol/replica.ts'
import { counter, map, mergeable, plain, register, set } from '../src/mergeable/mergeable.ts'
import type { VersionVector } from '../src/mergeable/version-vector.ts'

export const shop = () => mergeable({ log: set<string>(), likes: counter(), cart: map(counter), title: register('') })
export type Shop = ReturnType<typeof shop>
export const KEYS = ['ann', 'bob', 'cid', 'dan', 'eve']

/** What a turn has changed, and how many disks had that before its answer. */
export interface Answered {
  readonly made: VersionVector
  readonly copies: number
}

export class Told {
  readonly kept: (Answered & { key: string; id: string; troubles: number })[] = []
  readonly dropped: (Answered & { key: string; sku: string })[] = []
  readonly cleared: (Answered & { key: string; ids: string[] })[] = []
  /** What a deletion of `hot` knew of. */
  readonly cuts = new Map<string, ReadonlySet<string>>()

  /** Throws where the owners' copies break a promise. `mayBeLost`: whether as many disks were lost as had a change. */
  check(copies: readonly Replica<Shop>[], mayBeLost: (answered: Answered) => boolean): void {
    for (const key of KEYS) {
      const [first, ...others] = copies.map(copy => plain(copy.state(key)))
      for (const other of others) deepStrictEqual(other, first, `${key}: copies differ`)
      const { log, likes, cart } = first!
      const there = new Set(log)
      for (const { id, ...answered } of this.kept.filter(kept => kept.key === key))
        if (!there.has(id) && !mayBeLost(answered))
          throw new Error(`${id} was answered with ${answered.copies} copies, and is lost`)
      const writes = log.filter(id => id.startsWith(key)).length
      if (likes !== writes) throw new Error(`${key}: ${likes} likes of ${writes}`)
      for (const { sku, ...answered } of this.dropped.filter(dropped => dropped.key === key))
        if (Object.hasOwn(cart, sku) && !mayBeLost(answered)) throw new Error(`${sku} was deleted, and is back`)
      const cuts = log.filter(id => id.startsWith('cut')).map(id => this.cuts.get(id)!)
      const alive = log.filter(id => id.startsWith('hot') && !cuts.some(known => known.has(id)))
      if ((cart['hot'] ?? 0) !== alive.length)
        throw new Error(`${key}: ${cart['hot'] ?? 0} of what is hot, not ${alive.length}`)
    }
    for (let n = 0; n < 3; n++) {
      const key = `brief ${n}`
      const isLeft = copies.map(copy => [...copy.keys].includes(key))
      const title = plain(copies[0]!.state(key)).title
      const [first, ...others] = copies.map(copy => plain(copy.state(key)).log)
      for (const other of others) deepStrictEqual(other, first, `${key}: copies differ`)
      for (const { ids, ...answered } of this.cleared.filter(cleared => cleared.key === key))
        for (const id of ids)
          if (first!.includes(id) && !mayBeLost(answered)) throw new Error(`${id} was cleared, and is back`)
      if (first!.length === 0 && title === '' && isLeft.includes(true))
        throw new Error(`nothing is left of ${key}, and it is still kept`)
    }
  }
}
