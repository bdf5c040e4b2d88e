// Actors that move between nodes, in hundreds of random programs: while ways are slow, cut one way or both and mended,
// while nodes leave and come, are killed, and declared down though they run. However that goes, at most one copy of an
// actor lives, nothing is handled twice, whoever waits hears how it ends, and in the end nothing of the moves is left.
// And since a check that cannot fail is worth nothing, the rules that this needs are broken one by one, and the
// programs must find out.
//
// SEEDS and SEED in the environment run more, or others: SEEDS=100000, or SEEDS=1 SEED=4711 for one.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Arrivals } from '../../src/core/moving/arrivals.ts'
import * as say from '../../src/core/frames/move-frame.ts'
import { RemoteNodeWaiter } from '../../src/core/channels/remote/remote-waiter.ts'
import { Inbound } from '../../src/core/thread/inbound.ts'
import { NodeLosses } from '../../src/core/cluster/node-down.ts'
import { Outbound } from '../../src/core/messaging/outbound.ts'
import { Retirements } from '../../src/core/cluster/retire.ts'
import { type Roll, RollCalls } from '../../src/core/cluster/roll-call.ts'
import { Routes } from '../../src/core/moving/routes.ts'
import { Selection } from '../../src/core/channels/select/select.ts'
import { SenderFences } from '../../src/core/moving/sender-fence.ts'
import type { Core } from '../../src/core/thread/core.ts'
import { Hub } from '../../src/runtime/hub/hub.ts'
import { PathWriter } from '../../src/runtime/paths/writer.ts'
import { node } from '../../src/index.ts'
import { runCluster } from '../../src/testing/simulation/cluster.ts'
import { SimLink } from '../../src/testing/simulation/link.ts'
import { breaks } from '../fixtures/breaking.ts'
import { confirmedTooEarly, liveAtCommit, sentBeforeConfirmation, takenBackInDoubt } from './broken-moves.ts'
import { mover } from './sim-actors.ts'
import { type Chances, LIMITS, runNodes } from './sim-program.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 50)
const FIRST = Number(process.env['SEED'] ?? 0)
const CHUNK = 50

/** What the runs together must have met. */
const WANTED = [
  ...['cut', 'cut one way', 'killed', 'declared down', 'expelled while it was heard', 'moved'],
  ...[
    'move: done',
    'move: gone',
    'move: stopped',
    'move: node-lost',
    'ask: done',
    'ask: node-lost',
    'ask: move-in-doubt',
  ],
  ...['child: done', 'stop: done', 'ready: done', 'pass: done', 'lookup: found', 'watch: lost', 'watch: stopped'],
  ...['send: done', 'receive: done', 'receive: node-lost', 'dead letter: lost'],
  ...['leave: done', 'joined'],
  ...['split: done', 'merge: done', 'split: node-lost', 'merge: node-lost'],
]

/** Five or six nodes that do as large clusters do. */
function asIfMany(): Partial<Chances> {
  breaks(RollCalls.prototype, 'isMany', () => () => true)
  return { nodes: 5 }
}

/**
 * Asks an actor whose origin is down, while the only node that knows its location is cut off. Random programs
 * do that too rarely.
 */
async function askUnreportedOrphan(seed: number): Promise<string> {
  let outcome = ''
  const options = { seed, counts: [2, 2, 2, 2, 2], limits: LIMITS, latency: 6, steps: 400_000, room: 1 << 20 }
  await runCluster(options, async cluster => {
    const { nodes, scheduler } = cluster
    const [origin, host, asker] = [nodes[2]!, nodes[3]!, nodes[4]!]
    const ref = await asker.system.spawn(mover, undefined, { on: node(origin.name) })
    ref.tell.go(node(host.name))
    await scheduler.sleep(5_000)
    const others = nodes.filter(one => one !== host && one !== origin)
    for (const other of others) cluster.cut(host, other)
    cluster.kill(origin)
    while (asker.view.get(origin.id) !== 'down') await scheduler.sleep(5)
    await scheduler.sleep(50)
    const asked = ref
      .with({ deadline: 5_000 })
      .ask.inc()
      .then(
        () => 'answered',
        (error: Error) => error.name,
      )
    await scheduler.sleep(200)
    for (const other of others) cluster.mend(host, other)
    outcome = await asked
  })
  return outcome
}

// Each error takes a stack, which nobody looks at here.
const { stackTraceLimit } = Error
beforeAll(() => void (Error.stackTraceLimit = 0))
afterAll(() => void (Error.stackTraceLimit = stackTraceLimit))

describe('random programs on several nodes', () => {
  const counts = new Map<string, number>()
  const chunks = Array.from({ length: Math.ceil(SEEDS / CHUNK) }, (_, i) => FIRST + i * CHUNK)

  test.each(chunks)('that are cut off for a while: from seed %i on', { timeout: 600_000 }, async from => {
    for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
      expect(await runNodes(seed, counts, { kills: false }), `seed ${seed}`).toEqual([])
    }
  })
  test.each(chunks)('that are lost: from seed %i on', { timeout: 600_000 }, async from => {
    for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
      expect(await runNodes(seed, counts), `seed ${seed}`).toEqual([])
    }
  })

  test.each(chunks)(
    'that are lost after a while in which much is forgotten: from seed %i on',
    { timeout: 600_000 },
    async from => {
      for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
        expect(await runNodes(seed, counts, { pauses: true }), `seed ${seed}`).toEqual([])
      }
    },
  )
  test.each(chunks)(
    'that are lost, and a chair says who has heard: from seed %i on',
    { timeout: 600_000 },
    async from => {
      const many = asIfMany()
      let called = 0
      breaks(NodeLosses.prototype, 'allPresent', old => {
        return function (this: NodeLosses, ...args: Parameters<typeof old>) {
          called++
          old.apply(this, args)
        }
      })
      for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed += 2) {
        expect(await runNodes(seed, counts, { ...many, pauses: seed % 4 === 0 }), `seed ${seed}`).toEqual([])
      }
      if (SEEDS >= CHUNK) expect(called).toBeGreaterThan(50)
    },
  )
  test.each(chunks)('with selects at channels of other nodes: from seed %i on', { timeout: 600_000 }, async from => {
    for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
      const faults = seed % 2 === 0 ? 0 : 12
      expect(await runNodes(seed, counts, { faults, selects: true }), `seed ${seed}`).toEqual([])
    }
  })

  /** With pauses in half of them, in which much is forgotten; and in half of those faults, too. */
  const turnover = (seed: number): Partial<Chances> => ({
    faults: seed % 4 < 2 ? 0 : 12,
    leaves: Infinity,
    pauses: seed % 2 === 1,
  })
  test.each(chunks)('of which some leave and others come: from seed %i on', { timeout: 600_000 }, async from => {
    for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
      expect(await runNodes(seed, counts, turnover(seed)), `seed ${seed}`).toEqual([])
    }
  })
  test.each(chunks)(
    'whose threads have connections of their own, which break: from seed %i on',
    { timeout: 600_000 },
    async from => {
      for (let seed = from; seed < Math.min(from + CHUNK, FIRST + SEEDS); seed++) {
        const more = [{}, turnover(seed), { selects: true }][seed % 3]
        const paths = seed % 2 === 0 || 'among strangers'
        expect(await runNodes(seed, counts, { ...more, paths }), `seed ${seed}`).toEqual([])
      }
    },
  )
  test('and find each other, whoever answers at some of their addresses, and count alike', async () => {
    let found = 0
    breaks(PathWriter.prototype, 'open', old => {
      return function (this: PathWriter, ...args: Parameters<typeof old>) {
        found++
        return old.apply(this, args)
      }
    })
    const answers = new Set<boolean>()
    breaks(PathWriter.prototype, 'acknowledge', old => {
      return function (this: PathWriter, count: number) {
        const isRight = old.call(this, count)
        answers.add(isRight)
        return isRight
      }
    })
    for (let seed = 0; seed < 4; seed++) await runNodes(seed, new Map(), { paths: 'among strangers' })
    expect(found).toBeGreaterThan(10)
    expect([...answers]).toEqual([true])
  })
  /**
   * A ring that was left looked as if it held frames; a node that was declared down was heard once more; a frame that had
   * gone both ways came back as unread; a name went to a lost node whose actor had long come back from there; who heard of a
   * frame that came back wrote to the path that was just being given up.
   */
  test.each<[number, Partial<Chances>]>([
    [17, { selects: true }],
    [30_029, { pauses: true }],
    [100_423, { ...turnover(100_423), paths: 'among strangers' }],
    [102_299, { selects: true, paths: 'among strangers' }],
    [2754, {}],
  ])('found once, with connections that break: seed %i', async (seed, more) => {
    expect(await runNodes(seed, counts, { paths: true, ...more })).toEqual([])
  })
  /**
   * Each has shown a fault once: what was sent to a node that was gone before its sender came, or to one that did not
   * know of its sender; a node that never got away, as one was lost that others had parted from; an end that an heir
   * did not hear of.
   */
  test.each([191, 193, 216, 242, 5018])('found once, with nodes that leave and come: seed %i', async seed => {
    expect(await runNodes(seed, counts, { ...turnover(seed), faults: 0 })).toEqual([])
  })
  /**
   * Each has shown a fault once: an heir that asked itself where an actor was, and so never parted from a node that left;
   * a name that was given back to a node which did not keep the names any more; a thread of a new node that nobody told
   * where the actors were that a lost node had spawned.
   */
  test.each([134, 240, 336, 920, 935])('found once, with many that leave, and faults: seed %i', async seed => {
    expect(await runNodes(seed, counts, { leaves: 1_000, faults: 12 })).toEqual([])
  })
  /**
   * A fence that was sent again left its thread among the knowers; a watch that came back from a lost node said that an
   * actor had ended which had gone on; what had come back from a node that had left was overtaken where its actor came.
   */
  test.each([934, 1479, 5196])('found once, with nodes that know little of those before: seed %i', async seed => {
    expect(await runNodes(seed, counts, turnover(seed))).toEqual([])
  })
  test.each([2092, 2184, 2219, 2279, 2308])('found once, with faults beside that: seed %i', async seed => {
    expect(await runNodes(seed, counts, { ...turnover(seed), faults: 12 })).toEqual([])
  })

  /**
   * Each has shown a fault once: a watcher that heard nothing, or too much; a name kept; a route, or a frame, left
   * over.
   */
  const FOUND = [98, 172, 343, 513, 634, 684, 1768, 1848, 2147, 2627, 2675, 3064, 3089, 3439, 5208]
  test.each(FOUND)('found once: seed %i', async seed => {
    expect(await runNodes(seed, counts)).toEqual([])
  })

  /** An actor began here as its source was down, right after its origin: nobody was told. */
  test.each<[number, Partial<Chances>]>([
    [104_900, { selects: true, paths: true }],
    [108_275, { selects: true, paths: 'among strangers' }],
  ])('found once, with two nodes lost in a row: seed %i', async (seed, more) => {
    expect(await runNodes(seed, counts, more)).toEqual([])
  })

  test('a stale route to an orphan that has stopped sends no fence in a circle: seed 11421', async () => {
    expect(await runNodes(11_421, counts, { paths: 'among strangers' })).toEqual([])
  })
  test('a route that is created while its predecessor ends gets its answers: seed 12402', async () => {
    expect(await runNodes(12_402, counts, turnover(12_402))).toEqual([])
  })

  test('a commit that comes back late does not disturb the next move of its actor', async () => {
    expect(await runNodes(316, counts, { selects: true })).toEqual([])
  })
  /** A watcher that moved within its node while another one was concluded, and that never heard of the end there. */
  test('found once, with selects and faults: seed 45', async () => {
    expect(await runNodes(45, counts, { faults: 12, selects: true })).toEqual([])
  })

  test.runIf(SEEDS >= 50)('they met everything that can happen', () => {
    expect(WANTED.filter(what => !counts.has(what))).toEqual([])
  })
})

describe('a rule that is broken on purpose is found out', { timeout: 300_000 }, () => {
  /**
   * Whether some program shows the violation; `first`: the seed from which on it is looked for, where earlier ones show
   * nothing.
   */
  async function shows(violation: RegExp, wanted: Partial<Chances> = {}, first = 0): Promise<boolean> {
    for (let seed = first; seed < 2_000; seed++) {
      const violations = await runNodes(seed, new Map(), wanted)
      if (violations.some(text => violation.test(text))) return true
    }
    return false
  }
  const TWICE = /lives on \S+ and \S+ at once/

  test('a copy lives as soon as its commit has come', async () => {
    liveAtCommit()
    expect(await shows(TWICE, {}, 35)).toBe(true)
  })
  test('a commit is taken back while its target cannot be reached', async () => {
    takenBackInDoubt()
    expect(await shows(TWICE, { kills: false }, 660)).toBe(true)
  })
  test('a commit is confirmed before it is known to have come', async () => {
    confirmedTooEarly()
    expect(await shows(TWICE, {}, 35)).toBe(true)
  })
  test('what a node sends that was declared down is taken in', async () => {
    breaks(SimLink.prototype, 'isReceiving', () => () => true)
    // A hub drops the tables of an ended peer, and without them it would refuse the frames anyway.
    breaks(Hub.prototype, 'peer', old => {
      const kept = new WeakMap<Hub, Record<string, ReturnType<typeof old>>>()
      return function (this: Hub, id: string) {
        if (!kept.has(this)) kept.set(this, {})
        return (kept.get(this)![id] ??= old.call(this, id))
      }
    })
    breaks(Hub.prototype, 'record', old => {
      return function (this: Hub, link: Parameters<typeof old>[0], ...rest: [number, Uint8Array, number, number]) {
        const peer = this.peer(link.id)
        const { isEnded: over } = peer
        peer.isEnded = false
        old.call(this, link, ...rest)
        peer.isEnded = over
      }
    })
    expect(await shows(/./)).toBe(true)
  })
  test('calls and fences are taken in before the actor lives', async () => {
    sentBeforeConfirmation()
    breaks(Arrivals.prototype, 'defers', () => () => false)
    expect(await shows(/was stopped, and lives|heard of its end: stopped/, { kills: false })).toBe(true)
  })
  test('nobody says that it has heard of a loss', async () => {
    breaks(NodeLosses.prototype, 'down', old => {
      return function (this: NodeLosses, id: string, threads: readonly number[], _: unknown, isLate: boolean) {
        old.call(this, id, threads, undefined, isLate)
        for (let thread = 0; thread < 2 ** 16; thread++) this.lost(thread)
      }
    })
    breaks(NodeLosses.prototype, 'heard', () => () => {})
    expect(await shows(/still|heard of its end/, {}, 160)).toBe(true)
  })
  test('a roll call ends before all have answered', async () => {
    asIfMany()
    for (const seed of [1, 2, 3]) expect(await askUnreportedOrphan(seed)).toBe('answered')
    const cores = new WeakMap<RollCalls, NodeLosses>()
    breaks(NodeLosses.prototype, 'down', old => {
      return function (this: NodeLosses, ...args: Parameters<typeof old>) {
        cores.set(this.rollCalls, this)
        old.apply(this, args)
      }
    })
    breaks(RollCalls.prototype, 'answer', () => {
      return function (this: RollCalls, id: string, { coordinator: chair }: Roll) {
        queueMicrotask(() => cores.get(this)!.allPresent(id, [], chair))
      }
    })
    for (const seed of [1, 2, 3]) expect(await askUnreportedOrphan(seed)).toBe('NodeLost')
  })
  test('nobody says where those are that were spawned on a node that is gone', async () => {
    breaks(Routes.prototype, 'isOrphan', () => () => false)
    breaks(Outbound.prototype, 'handoff', old => {
      return function (this: Outbound, ...args: Parameters<typeof old>) {
        const [, address, op] = args
        if (op !== say.MOVED || !(address!.core as Core).peers.hasLost(address!.home)) old.apply(this, args)
      }
    })
    expect(await shows(/does not answer|heard of its end: lost/, { pauses: true })).toBe(true)
  })
  test('a frame that comes back is forgotten', async () => {
    breaks(Inbound.prototype, 'undeliverable', () => () => {})
    expect(await shows(/never ended|still asks|heard of its end: nothing/)).toBe(true)
  })

  const LEAVES = { faults: 0, leaves: Infinity }
  const MISSED = /heard|never ended/
  test('a node leaves before others have parted from its threads', async () => {
    breaks(Retirements.prototype, 'retire', () => async () => {})
    expect(await shows(MISSED, LEAVES)).toBe(true)
  })
  test('messages go to a thread from which their sender is about to part', async () => {
    breaks(Retirements.prototype, 'avoids', () => () => false)
    breaks(Retirements.prototype, 'has', () => () => false)
    expect(await shows(MISSED, LEAVES, 240)).toBe(true)
  })
  test('who parts does not wait until all has been taken in', async () => {
    breaks(SenderFences.prototype, 'flushed', () => async () => {})
    expect(await shows(MISSED, LEAVES, 278)).toBe(true)
  })
  test('nobody says who stands in for a node that has left', async () => {
    breaks(NodeLosses.prototype, 'recordReplacements', () => () => {})
    expect(await shows(MISSED, LEAVES)).toBe(true)
  })

  const SELECTS = { faults: 0, selects: true }
  const ASTRAY = /two channels gave|never ended|no end after/
  test('a select is not held for who has asked', async () => {
    breaks(Selection.prototype, 'hold', () => {
      return function (this: Selection) {
        return this.settled ? 'gone' : 'won'
      }
    })
    expect(await shows(ASTRAY, SELECTS)).toBe(true)
  })
  test('a select that was held in vain is not let go', async () => {
    breaks(RemoteNodeWaiter.prototype, 'letGo', () => () => {})
    expect(await shows(ASTRAY, SELECTS)).toBe(true)
  })
  test('a select stays held though it was let go', async () => {
    breaks(Selection.prototype, 'letGo', () => () => {})
    expect(await shows(ASTRAY, SELECTS)).toBe(true)
  })
})
