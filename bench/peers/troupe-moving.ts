// Ours, in the subject "moving": actors that go to and fro between two host threads, and who calls them on the calling
// one.
//
// What moves takes its state, its mailbox and its timers along, and is called through refs that know nothing of it. Its
// state is plain, so the behavior has neither `snapshot` nor `restore`.

import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, thread, type Ref, type System } from '@troupe/actors'
import { type Figures, oneWay, type Plan, scaled, type Trial, type Trials } from '../harness/measure.ts'
import { compiled, renamed } from '../harness/steady.ts'
import { halfAndMost, pauses, movesPerSecond, timeByByte, type Movable, type Shuttle } from '../workloads/moves.ts'
import { rowsIn } from '../workloads/rows.ts'
import { crowd, mover } from './troupe.movers.ts'

type Mover = Ref<typeof mover>

/** ms. Ten megabytes take their time where the machine has other work. */
const PATIENCE = 30_000
const BURST = 1000
/** Idle actors beside those that move. */
const CROWDS = [
  ['100', 100],
  ['10k', 10_000],
  ['100k', 100_000],
  ['1M', 1_000_000],
] as const

const open = (): Promise<System> => createSystem({ threads: 2, askDeadline: PATIENCE })

/** Actors that are on one thread together, and move together. */
class Group implements Shuttle {
  readonly refs: readonly Mover[]
  readonly #system: System
  #at = 1

  constructor(system: System, refs: readonly Mover[]) {
    this.#system = system
    this.refs = refs
  }
  /** So many, each with so many rows. */
  static async spawn(system: System, count: number, rows: number): Promise<Group> {
    const spawned = Array.from({ length: count }, () => system.spawn(mover, rows, { on: thread(1) }))
    return new Group(system, await Promise.all(spawned))
  }

  move(): Promise<void> {
    this.#at = 3 - this.#at
    return this.#system.move(this.refs, thread(this.#at))
  }
  where(): Promise<number[]> {
    return Promise.all(this.refs.map(ref => ref.ask.where()))
  }
}

function pausing(bytes: number, moves: number): Trial {
  return async plan => {
    const system = await open()
    const own: number[] = []
    system.on('moved', ({ ms }) => void own.push(ms * 1000))
    const group = await Group.spawn(system, 1, rowsIn(bytes))
    const { ask } = group.refs[0]!
    const movable: Movable = { call: n => ask.add(n), move: () => group.move(), where: () => ask.where() }
    const figures = await pauses(plan, moves, movable)
    return { ...figures, ...halfAndMost('own', own.slice(-scaled(plan, moves, 2))) }
  }
}

function linear(plan: Plan): Promise<Figures> {
  return timeByByte(async bytes => {
    await using system = await open()
    return await movesPerSecond(plan, await Group.spawn(system, 1, rowsIn(bytes)))
  })
}

async function flat(plan: Plan): Promise<Figures> {
  const system = await open()
  const crowds = await Promise.all([1, 2].map(at => system.spawn(crowd, undefined, { on: thread(at) })))
  const one = await Group.spawn(system, 1, 1)
  const many = await Group.spawn(system, 1_000, 1)
  let idle = 0
  const growTo = async (count: number): Promise<void> => {
    for (let n = 0; idle < count; n++) {
      const more = Math.min(1_000, count - idle)
      await crowds[n % 2]!.ask.grow(more)
      idle += more
    }
  }
  await movesPerSecond(plan, many) // until it is compiled
  const rates: Record<string, number> = {}
  for (const [key, count] of CROWDS) {
    await growTo(scaled(plan, count, 100 + idle))
    for (const [who, group] of Object.entries({ one, many })) {
      Object.assign(rates, renamed(await movesPerSecond(compiled(plan), group), 'rate', who + key))
    }
  }
  const flat = (who: string): number => rates[`${who}1M`]! / rates[`${who}100`]!
  return { ...rates, oneFlat: flat('one'), manyFlat: flat('many') }
}

/** Tells a second from the calling thread to one actor: while it stays, while it moves, while others do. */
async function tells(plan: Plan): Promise<Figures> {
  const system = await open()
  const one = await Group.spawn(system, 1, 10)
  const others = await Group.spawn(system, 1_000, 10)
  const [ref] = one.refs as [Mover]
  const told = async (): Promise<Figures> => {
    const before = await ref.ask.count()
    const target = {
      send: (n: number) => ref.tell.number(n),
      counted: async () => (await ref.ask.count()) - before,
    }
    return await oneWay(plan, BURST, target)
  }
  /** The same, while moves are made one after the other; and how many there were a second. */
  const during = async (group: Group, pause: number): Promise<[tells: Figures, moves: number]> => {
    let over = false
    let moves = 0
    const start = performance.now()
    const moving = (async () => {
      for (; !over; moves++) {
        await group.move()
        if (pause > 0) await sleep(pause)
      }
    })()
    const figures = await told().finally(() => (over = true))
    const seconds = (performance.now() - start) / 1000
    await moving
    return [figures, moves / seconds]
  }
  await told()
  const still = await told()
  const [now] = await during(one, 10)
  const [always, moves] = await during(one, 0)
  const [beside] = await during(others, 0)
  const share = (key: string, of: Figures): Figures => renamed(of, 'rate', key, of['rate']! / still['rate']!)
  return {
    ...renamed(still, 'rate', 'still'),
    ...share('moved', now),
    ...share('always', always),
    ...share('beside', beside),
    moves,
  }
}

export const trials: Trials = {
  'move-100B': pausing(100, 200),
  'move-1kB': pausing(1_000, 200),
  'move-100kB': pausing(100_000, 100),
  'move-10MB': pausing(10_000_000, 10),
  'move-linear': linear,
  'moves-one': async plan => await movesPerSecond(plan, await Group.spawn(await open(), 1, 1)),
  'moves-1k': async plan => await movesPerSecond(plan, await Group.spawn(await open(), 1_000, 1)),
  'moves-flat': flat,
  'tells-moved': tells,
}
