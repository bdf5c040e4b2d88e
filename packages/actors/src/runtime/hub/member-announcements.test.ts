// A new thread starts its actors when the hub announces the registry, so the whole list of members must come first.
import { expect, test } from 'vitest'
import { nodeIdOf } from '../membership/membership-view.ts'
import type { NodeInfo } from '../../core/peers/node-settings.ts'
import { nameOf, ThreadIds } from '../../core/peers/thread-ids.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'
import { Codec } from '../codec/codec.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { wireNames } from '../codec/wire-tables.ts'
import type { Link } from '../net/link.ts'
import { encodeMetadata, HubMembers, type HubMembersDeps } from './members.ts'

const METADATA = { threads: [], behaviors: [], zone: '' }
const TICK_MS = 50
const idOf = (name: string): string => nodeIdOf(name, 1)

function codecOf(name: string): Codec {
  const table = (): SharedTable => SharedTable.create({ entries: 16, units: 1024 })
  const names = wireNames(new ThreadIds({ id: idOf(name), places: RemoteThreads.create(16) }), table(), () => 0)
  return new Codec(table(), [], undefined, names)
}

/** The membership drivers of several nodes, linked in memory. A node's address is its name. */
class Cluster {
  readonly nodes = new Map<string, HubMembers>()
  readonly #deliveries: (() => void)[] = []
  #now = 0

  /** Adds a node, and returns the growing list of its announcements to its threads. */
  join(name: string): string[] {
    const announced: string[] = []
    const deps = {
      hub: {
        peers: () => [],
        peer: () => ({}),
        announceNode: ({ id }: NodeInfo) => announced.push(`member ${nameOf(id)}`),
        announceRegistry: (id: string) => announced.push(`registry on ${nameOf(id)}`),
      },
      links: this.#linksOf(name),
      codec: codecOf(name),
      lease: { renew() {} },
      clocks: { read: () => ({}), vote() {}, receive() {} },
      now: () => this.#now,
      news() {},
    }
    const join = [...this.nodes.keys()]
    const settings = { name, incarnation: 1, addresses: [name], join, about: encodeMetadata(METADATA) }
    this.nodes.set(name, new HubMembers(settings, deps as unknown as HubMembersDeps))
    this.run(3_000)
    return announced
  }
  run(ms: number): void {
    for (const until = this.#now + ms; this.#now < until; this.#now += TICK_MS) {
      for (const node of this.nodes.values()) node.tick()
      for (const deliver of this.#deliveries.splice(0)) deliver()
    }
  }
  #linksOf(name: string): object {
    const dial = (to: string, done: (dialed: object) => void): void =>
      void this.#deliveries.push(() => {
        this.nodes.get(to)!.step({ kind: 'connected', id: idOf(name) })
        done({ kind: 'linked', link: this.#link(name, to) })
      })
    return { dial, all: () => [], get: (id: string) => this.#link(name, nameOf(id)) }
  }
  #link(from: string, to: string): Link {
    const beat = (bytes: Uint8Array): void => {
      const copy = Uint8Array.from(bytes)
      this.#deliveries.push(() => this.nodes.get(to)!.beat(this.#link(to, from), copy, 0, copy.length))
    }
    return { id: idOf(to), attached: true, peer: { release: 14 }, beat } as unknown as Link
  }
}

test('the hub announces all members again before it announces that the registry has moved', () => {
  const cluster = new Cluster()
  cluster.join('a')
  cluster.join('b')
  const announced = cluster.join('c')
  expect(announced.splice(0)).toContain('registry on a')

  // The registry leaves a node whose main thread is blocked. Nothing changes about node b.
  cluster.nodes.get('a')!.step({ kind: 'about', about: encodeMetadata({ ...METADATA, computes: true }) })
  cluster.run(3_000)
  expect(announced).toEqual(['member a', 'member b', 'registry on b'])
})
