// Channels and selects in every order of their steps, with the atomic operations of several threads between each other.
//
// Small programs are explored exhaustively, larger ones walked through as chance will have it; and each rule of the
// protocol is broken once, to see that it is noticed. EXPLORE=all explores them all, and takes sixty times the walks.
import { describe, expect, test } from 'vitest'
import { Chan } from '../../src/core/channels/channel.ts'
import { ChannelEntries } from '../../src/core/channels/remote/entries.ts'
import type { ChannelFrame } from '../../src/core/frames/channel-frame.ts'
import { Home } from '../../src/core/channels/home.ts'
import { ChannelPeers } from '../../src/core/channels/remote/peers.ts'
import { Proxy } from '../../src/core/channels/remote/proxy.ts'
import { Claims } from '../../src/core/channels/select/claims.ts'
import { RemoteWaiters } from '../../src/core/channels/remote/remote-waiter.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { explore } from './explore.ts'
import { Course, type Program } from './explore-course.ts'
import { programs } from './explore-programs.ts'
import { randomProgram, walk } from './explore-walk.ts'
import { ExploredWorld } from './explore-world.ts'

const all = process.env['EXPLORE'] === 'all'
const WALKS = all ? 60_000 : 1_000
/** One program in so many is explored: neighbours differ in one place only. */
const EACH = all ? 1 : 15
/** Courses that one world lasts for: words of shared memory are not used again. */
const COURSES = 5_000

/** Makes courses of programs, in worlds that it makes as they are needed. */
class Worlds {
  readonly #worlds: ExploredWorld[] = []
  #made = 0

  course(program: Program): Course {
    if (this.#made++ % COURSES === COURSES - 1) {
      this.#of(program).collection.uninstall()
      this.#worlds.length = 0
      this.#of(program).collection.install()
    }
    return new Course(this.#of(program), program)
  }
  #of({ threads }: Program): ExploredWorld {
    return (this.#worlds[threads] ??= new ExploredWorld(threads))
  }
  async within<T>(program: Program, run: () => Promise<T>): Promise<T> {
    this.#of(program).collection.install()
    try {
      return await run()
    } finally {
      this.#of(program).collection.uninstall()
    }
  }
}

/** Walks through the programs of seeds until something is wrong; gives what. */
async function walkMany(walks: number, losses: number, from = 1): Promise<string | undefined> {
  let worlds = new Worlds()
  for (let seed = from; seed < from + walks; seed++) {
    const random = new Random(seed)
    const program = randomProgram(random, losses)
    if (losses > 0) worlds = new Worlds() // what a loss leaves behind is no fault of the next one
    try {
      await worlds.within(program, () => walk(worlds.course(program), random))
    } catch (error) {
      return `seed ${seed}, ${JSON.stringify(program)}: ${(error as Error).message}`
    }
  }
  return undefined
}

test('two selects over two channels and a third goroutine, wherever they stand: every order of their steps', async () => {
  const worlds = new Worlds()
  const explored = { programs: 0, runs: 0, steps: 0 }
  for (const [index, program] of [...programs()].entries()) {
    if (index % EACH !== 0) continue
    const { runs, steps } = await worlds.within(program, () => explore(() => worlds.course(program)))
    explored.programs++
    explored.runs += runs
    explored.steps += steps
  }
  console.log(`explored: ${explored.programs} programs, ${explored.runs} orders to their end, ${explored.steps} steps`)
  expect(explored.runs).toBeGreaterThan(100 * explored.programs)
}, 300_000)

describe('larger programs, as chance will have them', () => {
  test('with homes that move', async () => expect(await walkMany(WALKS, 0)).toBeUndefined(), 120_000)
  test('with threads that end, also between two atomic operations', async () => {
    expect(await walkMany(WALKS, 2)).toBeUndefined()
  }, 120_000)
})

/** A method that does something else while a test runs. */
function instead(of: object, name: string, what: (...args: never[]) => unknown): Disposable {
  const old = Object.getOwnPropertyDescriptor(of, name)!
  Object.defineProperty(of, name, { value: what, configurable: true, writable: true })
  return { [Symbol.dispose]: () => Object.defineProperty(of, name, old) }
}

const { receive } = ChannelPeers.prototype
function asTheyCome(this: ChannelPeers, message: ChannelFrame, value: unknown): void {
  const inOrder = message.copy()
  inOrder.seq = this.find(message.origin, message.life)?.next ?? 0
  receive.call(this, inOrder, value)
}

describe('a rule that is broken is noticed:', () => {
  const broken: [string, object, string, (this: never, ...args: never[]) => unknown][] = [
    ['a select is taken by whoever wants it', Claims.prototype, 'choose', () => 'won'],
    ['two selects are taken for each other, chosen or not', Claims.prototype, 'choosePair', () => 'won'],
    ['what is busy is not looked at again', Claims.prototype, 'choose', () => 'busy'],
    ['cases that lost are not withdrawn', Proxy.prototype, 'withdraw', () => {}],
    ['homes do not find who withdraws', RemoteWaiters.prototype, 'withdraw', () => {}],
    ['a home that moves forgets who waits', Home.prototype, 'settle', () => {}],
    ['nobody hears that an end has arrived', ChannelEntries.prototype, 'registered', () => {}],
    ['nobody says farewell', Proxy.prototype, 'leave', () => {}],
    ['messages are applied as they come', ChannelPeers.prototype, 'receive', asTheyCome],
    ['what is sent goes nowhere', Chan.prototype, 'enter', () => {}],
  ]
  test.each(broken)('%s', async (_, of, name, what) => {
    using _instead = instead(of, name, what)
    expect(await walkMany(6_000, 0)).toMatch(/^seed/)
  })
})
