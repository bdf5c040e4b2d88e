// What nodes say to each other when something happens, counted in the simulation, by kind: so whatever grows with the
// square of the nodes shows. As a program it prints a table: node packages/actors/test/nodes/traffic.ts 5 10 30
//
// Invariants: the real cores and hubs speak, and each frame that reaches a hub is counted once. Messages of membership
// are not among them, as an oracle stands in for it (membership-traffic.ts has those).
import { behavior, node as placed, type Ref } from '../../src/index.ts'
import { callNames } from '../../src/core/thread/call-table.ts'
import * as frame from '../../src/core/frames/frame.ts'
import { FRAMES, TABLE } from '../../src/runtime/hub/records.ts'
import { runCluster, type SimCluster } from '../../src/testing/simulation/cluster.ts'
import type { SimNode } from '../../src/testing/simulation/node.ts'

const resident = behavior(import.meta, {
  name: 'resident',
  state: () => ({ count: 0 }),
  handlers: {
    inc: ctx => ++ctx.state.count,
  },
})

const MAILBOX = { capacity: 10_000, bytes: 2 ** 20 }
const LIMITS = {
  askDeadline: 5_000,
  turnLimit: 30_000,
  ...MAILBOX,
  paced: MAILBOX,
  messageMemory: Infinity,
  snapshot: 2 ** 20,
  vault: 2 ** 16,
}
/** ms after which nothing more comes of it. */
const AFTERWARDS = 300
const KINDS: Readonly<Record<number, string>> = { [frame.TELL]: 'tell', [frame.ASK]: 'ask', [frame.REPLY]: 'reply', [frame.FAILURE]: 'failure', [frame.CHANNEL]: 'channel', [frame.HANDOFF]: 'where it is' } // prettier-ignore

/** Frames and bytes by kind, of all nodes together. */
type Traffic = Map<string, { frames: number; bytes: number }>

class Counter {
  #all: Traffic = new Map()
  readonly #known = new WeakSet<SimNode>()

  listen({ nodes }: SimCluster): void {
    for (const node of nodes) {
      if (this.#known.has(node)) continue
      this.#known.add(node)
      const { hub } = node.hub
      const record = hub.record.bind(hub)
      hub.record = (link, kind, bytes, start, end) => {
        this.#count(kind, bytes, start, end)
        record(link, kind, bytes, start, end)
      }
    }
  }
  #count(kind: number, bytes: Uint8Array, start: number, end: number): void {
    if (kind === TABLE) return this.#add(`names of ${/\w+/.exec(Buffer.from(bytes).toString('latin1', start, end))![0]}`, end - start) // prettier-ignore
    if (kind !== FRAMES) return this.#add('threads that are gone', end - start)
    const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength >> 2)
    for (let at = start; at < end; at += (words[at >> 2]! + 7) & ~7) {
      const what = frame.kindIn(words[(at >> 2) + 1]!)
      const name = what === frame.CALL ? callNames[words[(at >> 2) + 4]! & 0xffff]! : KINDS[what]!
      this.#add(name, words[at >> 2]!)
    }
  }
  #add(name: string, size: number): void {
    const known = this.#all.get(name) ?? { frames: 0, bytes: 0 }
    this.#all.set(name, { frames: known.frames + 1, bytes: known.bytes + size })
  }
  take(): Traffic {
    const all = this.#all
    this.#all = new Map()
    return all
  }
}

/** What a cluster of so many nodes says, by what happens in it. */
export async function trafficOf(count: number, threads = 2): Promise<Map<string, Traffic>> {
  const counter = new Counter()
  const found = new Map<string, Traffic>()
  const counts = Array.from({ length: count }, () => threads)
  const parts = { seed: 1, counts, limits: LIMITS, latency: 2, steps: 1e9, room: 2 ** 24 }
  await runCluster(parts, async cluster => {
    const { scheduler: course, nodes } = cluster
    const [first, second, third] = nodes as [SimNode, SimNode, SimNode]
    const during = async (what: string, run: () => unknown): Promise<void> => {
      counter.listen(cluster)
      await course.sleep(AFTERWARDS)
      counter.take()
      await run()
      counter.listen(cluster)
      await course.sleep(AFTERWARDS)
      found.set(what, counter.take())
    }
    const spawned = async (by: SimNode, on: SimNode): Promise<Ref<typeof resident>> => {
      const ref = await by.system.spawn(resident, undefined, { on: placed(on.name) })
      await ref.ask.inc()
      return ref
    }
    const guest = await spawned(first, second)
    await during('an actor ends', () => guest.stop())
    const moved = await spawned(first, second)
    await moved.move(placed(third.name))
    await during('one that has moved ends', () => moved.stop())
    const orphan = await spawned(first, nodes.at(-1)!)
    await orphan.move(placed(third.name))
    await during('a node comes', () => cluster.join(threads, 'new'))
    await during('a node leaves', () => cluster.leave(nodes[3]!))
    await during('a node comes after that', () => cluster.join(threads, 'newer'))
    await during('a node is killed', () => cluster.kill(nodes[count - 1]!))
    await during('an actor ends whose origin was killed', () => orphan.stop())
    await during('a node comes after all that', () => cluster.join(threads, 'newest'))
  })
  return found
}

export interface Restart {
  readonly traffic: Traffic
  /** Threads of other nodes that the new node has numbers for. */
  readonly numbers: number
}
/** What it takes that each node restarts, one after the other, so many times each. */
export async function restartsOf(count: number, rounds: number, threads = 2): Promise<Restart[]> {
  const counter = new Counter()
  const found: Restart[] = []
  const counts = Array.from({ length: count }, () => threads)
  const parts = { seed: 1, counts, limits: LIMITS, latency: 2, steps: 1e9, room: 2 ** 24 }
  await runCluster(parts, async cluster => {
    const { scheduler: course, nodes } = cluster
    for (const node of [...nodes]) await node.system.spawn(resident)
    for (const { name } of Array.from({ length: rounds }, () => nodes.slice(0, count)).flat()) {
      counter.listen(cluster)
      counter.take()
      await cluster.leave(nodes.findLast(node => node.name === name)!)
      const { world } = await cluster.join(threads, name)
      counter.listen(cluster)
      await course.sleep(AFTERWARDS)
      found.push({ traffic: counter.take(), numbers: world.places.length })
    }
  })
  return found
}

if (import.meta.main && process.argv[2] === 'restarts') {
  const [count = 5, rounds = 3] = process.argv.slice(3).map(Number)
  for (const [at, { traffic, numbers }] of (await restartsOf(count, rounds)).entries()) {
    const kinds = [...traffic].toSorted(([, a], [, b]) => b.bytes - a.bytes).slice(0, 5)
    const all = [...traffic.values()].reduce((sum, { bytes }) => sum + bytes, 0)
    const most = kinds.map(([kind, { frames, bytes }]) => `${kind} ${frames} (${(bytes / 1024).toFixed(0)} KiB)`)
    console.log(`restart ${at + 1}: ${(all / 1024).toFixed(0)} KiB, ${numbers} numbers; ${most.join(', ')}`)
  }
} else if (import.meta.main) {
  const sizes = process.argv.slice(2).map(Number)
  const rows = new Map<string, string[]>()
  for (const [at, count] of sizes.entries()) {
    const since = performance.now()
    for (const [what, traffic] of await trafficOf(count)) {
      for (const [kind, { frames, bytes }] of traffic) {
        const row = rows.get(`${what}: ${kind}`) ?? []
        row[at] = `${frames} (${(bytes / 1024).toFixed(0)} KiB)`
        rows.set(`${what}: ${kind}`, row)
      }
    }
    console.error(`${count} nodes: ${((performance.now() - since) / 1000).toFixed(1)} s`)
  }
  console.log(`| what | ${sizes.map(size => `${size} nodes`).join(' | ')} |\n|---|${sizes.map(() => '---|').join('')}`)
  for (const [what, row] of rows) console.log(`| ${what} | ${sizes.map((_, at) => row[at] ?? '0').join(' | ')} |`)
}
