// A cluster under a supervisor, in the simulated network: machines reboot, pods are replaced, and whatever ends or does
// not join in time is started again. All nodes join at one DNS name, and expect a majority.
//
// Invariant: nobody but the supervisor helps. So a cluster that does not become whole again is a fault.
import { nameOf } from '../../src/runtime/membership/membership-view.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { Audit, describe } from './membership-audit.ts'
import { FEW } from './membership-faults.ts'
import { type SimNode, World } from './membership-world.ts'

const JOIN_WITHIN_MS = 10_000
const SUPERVISION_INTERVAL_MS = 250
/** From the last fault until the cluster is whole: survivors may have to give up first, one after the other. */
const HEALING_LIMIT_MS = 120_000

/** What changes when a node comes back. */
export interface Return {
  readonly afterMs: number
  /** Nothing answers at the old address, so nobody sees the old process end. It is always so over NATS. */
  readonly newAddress?: boolean
  readonly newName?: boolean
  readonly losesFolder?: boolean
}
export interface Machine {
  name: string
  address: string
  node: SimNode | undefined
  startsAt: number
}

export class Fleet {
  readonly world: World
  readonly audit: Audit
  readonly machines: Machine[] = []
  readonly #hasFolders: boolean
  #serial = 0

  constructor(seed: number, count: number, hasFolders = true) {
    this.world = new World(new Random(seed))
    this.world.settings = { expect: Math.floor(count / 2) + 1 }
    this.audit = new Audit(this.world)
    this.#hasFolders = hasFolders
    for (let i = 0; i < count; i++) this.add()
    this.world.after(0, () => this.#supervise())
  }

  add(): Machine {
    const name = this.#newName()
    const machine = { name, address: `at-${name}`, node: undefined, startsAt: this.world.now }
    this.machines.push(machine)
    return machine
  }
  #newName(): string {
    const name = `n${this.#serial++}`
    if (this.#hasFolders) this.world.folders.set(name, [])
    return name
  }
  /** The machine loses power. */
  reboot(machine: Machine, { afterMs, newAddress, newName, losesFolder }: Return): void {
    if (machine.node !== undefined) this.world.kill(machine.node, false)
    machine.node = undefined
    machine.startsAt = this.world.now + afterMs
    if (losesFolder && this.#hasFolders) this.world.folders.set(machine.name, [])
    if (newName) machine.name = this.#newName()
    if (newAddress || newName) machine.address = `at-${machine.name}-${this.#serial++}`
  }
  /** Whether all machines run members of one cluster, which agree. */
  get isWhole(): boolean {
    const clusters = new Set(this.machines.map(({ node }) => node?.membership.roster?.cluster))
    const sizes = this.machines.map(({ node }) => node?.membership.roster?.members.length)
    return clusters.size === 1 && sizes.every(size => size === this.machines.length) && this.audit.agreed()
  }
  /** Runs until the cluster is whole, and returns the ms that this took. Throws if it does not become so. */
  heal(limitMs = HEALING_LIMIT_MS): number {
    const took = this.world.until(() => this.isWhole, limitMs)
    if (took === undefined) throw new Error(`not whole after ${limitMs} ms:\n${describe(this.world)}`)
    return took
  }

  #supervise(): void {
    const { world } = this
    const join = this.machines.filter(({ startsAt }) => startsAt <= world.now).map(({ address }) => address)
    for (const machine of this.machines) {
      const { node, name, address, startsAt } = machine
      if (node === undefined) {
        if (world.now < startsAt) continue
        // a machine that has booted resets the connections of its earlier process
        const earlier = world.nodes.findLast(one => one.address === address)
        if (earlier !== undefined) world.kill(earlier, true)
        machine.startsAt = world.now
        machine.node = world.start(name, join, { addresses: [address] })
        continue
      }
      const hasJoined = node.membership.roster?.members.includes(node.id) === true
      if (!node.alive || node.expelled || (!hasJoined && world.now >= startsAt + JOIN_WITHIN_MS)) {
        world.kill(node, true)
        machine.node = undefined
      } else world.step(node, { kind: 'seeds', join })
    }
    world.after(SUPERVISION_INTERVAL_MS, () => this.#supervise())
  }
}

type Fault = (fleet: Fleet, random: Random) => string
const pick = <T>(random: Random, all: readonly T[]): T => all[random.below(all.length)]!
const some = ({ machines }: Fleet, random: Random): Machine[] => machines.filter(() => random.below(2) === 0)
const namesOf = (machines: readonly Machine[]): string => machines.map(({ name }) => name).join()

function rebootAll(fleet: Fleet, random: Random, machines: readonly Machine[]): string {
  const apart = pick(random, [0, 20, 2_000])
  const how = { newAddress: random.below(2) === 0, newName: random.below(8) === 0 }
  for (const machine of machines) {
    const back = { ...how, afterMs: random.below(6_000), losesFolder: random.below(8) === 0 }
    fleet.reboot(machine, back)
    fleet.world.run(random.unit() * apart)
  }
  return `${namesOf(machines)} reboot: ${JSON.stringify(how)}`
}
const reboots: Fault = (fleet, random) => rebootAll(fleet, random, some(fleet, random))
/** Machines reboot just when somebody stores a vote. */
const rebootsInVote: Fault = (fleet, random) => {
  const { world } = fleet
  const cause = pick(random, fleet.machines)
  if (random.below(2) === 0) fleet.reboot(cause, { afterMs: 0 })
  else isolate(fleet, [cause])
  world.until(() => world.living().some(({ diskIdleAt }) => diskIdleAt > world.now), 3_000)
  world.run(random.unit() * 2 * world.diskDelay)
  const others = fleet.machines.filter(one => one !== cause && random.below(4) > 0)
  const done = rebootAll(fleet, random, others)
  world.cut.clear()
  return `in a vote about ${cause.name}, ${done}`
}
function isolate({ world, machines }: Fleet, side: readonly Machine[]): void {
  for (const one of side) {
    for (const other of machines.filter(machine => !side.includes(machine)))
      world.cut.add(`${one.name}>${other.name}`).add(`${other.name}>${one.name}`)
  }
}
const partition: Fault = (fleet, random) => {
  const side = some(fleet, random)
  fleet.world.cut.clear()
  isolate(fleet, side)
  return `${namesOf(side)} are cut off`
}
const crash: Fault = ({ world }, random) => {
  const node = pick(random, world.living()) as SimNode | undefined
  if (node !== undefined) world.kill(node, true)
  return `${node?.id} crashes`
}
const pause: Fault = ({ world }, random) => {
  const nodes = world.living().filter(() => random.below(3) === 0)
  for (const node of nodes) world.pause(node, random.below(6_000))
  return `${nodes.map(({ id }) => nameOf(id)).join()} pause`
}
const mend: Fault = ({ world }) => {
  world.cut.clear()
  return 'the network heals'
}
const FAULTS = [reboots, reboots, rebootsInVote, rebootsInVote, partition, partition, crash, pause, mend]

/** Runs the faults of one seed. Returns what went wrong, if anything did. */
export function searchReboots(seed: number): string | undefined {
  const random = new Random(seed + 2 ** 33)
  const fleet = new Fleet(seed, pick(random, [2, 3, 3, 3, 4, 5, 5, 6]), random.below(6) > 0)
  const { world, audit } = fleet
  if (fleet.machines.length === 6) world.settings = { ...world.settings, ...FEW }
  world.diskDelay = pick(random, [2, 10, 300])
  // survivors that give up during a partition may found a cluster beside the one behind it
  audit.allowsSeveral = true
  const story: string[] = []
  try {
    fleet.heal()
    for (let left = 1 + random.below(6); left > 0; left--) {
      story.push(`${world.now.toFixed(0)}: ${pick(random, FAULTS)(fleet, random)}`)
      world.run(random.below(random.below(2) === 0 ? 6_000 : 600))
    }
    world.cut.clear()
    fleet.heal()
    return undefined
  } catch (error) {
    return `seed ${seed}: ${String(error)}\n${story.join('\n')}`
  }
}
