// The seeded search for `node: 'auto'`: the faults of membership-faults.ts, and those of the store. When they have ended,
// and expelled nodes are restarted, there must be one cluster, however many nodes were lost, and no other row.
import { DISRUPTIONS, FEW, pick } from './membership-faults.ts'
import type { SimNode } from './membership-world.ts'
import { RefereeWorld } from './referee-world.ts'

const MAX_NODES = 12
const AGREEMENT_MS = 25_000
const CLEANUP_MS = 30_000

const some = (world: RefereeWorld): SimNode[] => world.living().filter(() => world.random.below(2) === 0)
const names = (nodes: readonly SimNode[]): string => nodes.map(({ id }) => id).join()

/** The split in which a majority must yield. It ends around the time of the takeover. */
function minorityHasStore(world: RefereeWorld): string {
  const { store, random } = world
  const others = world.living().toSpliced(random.below(world.living().length), 1)
  const ms = 3_000 + random.below(7_000)
  store.isDown = false
  store.cut.clear()
  world.cutFromStore(others)
  world.split(others)
  world.run(ms)
  world.cut.clear()
  return `${names(others)} have reached only each other for ${ms} ms`
}

/** The split in which two clusters run at once. When it heals, the old one reaches the store before it knows. */
function onlyNewcomerHasStore(world: RefereeWorld): string | undefined {
  if (world.nodes.length >= MAX_NODES) return undefined
  const { store, random } = world
  const members = world.living()
  const ms = 7_000 + random.below(5_000)
  store.isDown = false
  world.cutFromStore(members)
  const newcomer = world.add()
  world.split(members)
  world.run(ms)
  store.cut.clear()
  if (random.below(2) === 0) world.cut.clear()
  return `${newcomer.id} has reached the store, and none of ${names(members)}, for ${ms} ms`
}

const STORE_FAULTS: readonly ((world: RefereeWorld) => string | undefined)[] = [
  world => (world.nodes.length < MAX_NODES ? `${world.add().id} starts` : undefined),
  world => (world.nodes.length < MAX_NODES ? `${world.add({ isCaller: true }).id} starts as a caller` : undefined),
  ({ store }) => {
    store.isDown = !store.isDown
    return `the store is ${store.isDown ? 'down' : 'up'}`
  },
  ({ store }) => {
    store.isDown = false
    store.cut.clear()
    return 'all reach the store'
  },
  world => {
    const nodes = some(world)
    world.cutFromStore(nodes)
    return `${names(nodes)} lose the store`
  },
  onlyNewcomerHasStore,
  minorityHasStore,
  minorityHasStore,
  world => {
    const [nodes, ms] = [some(world), world.random.below(12_000)]
    for (const node of nodes) world.pause(node, ms)
    return `${names(nodes)} pause for ${ms} ms`
  },
  ({ store, random }) => {
    store.lateMs = random.below(8_000)
    store.losesAnswer = ({ claim }) => random.unit() < (claim ? 0.5 : 0.03)
    return `check-ins time out, and arrive up to ${store.lateMs} ms late`
  },
]

function disrupt(world: RefereeWorld, story: string[]): void {
  const { random, audit } = world
  const disruptions = DISRUPTIONS.flatMap(([times, deed]) => Array.from({ length: times }, () => deed))
  for (let left = 3 + random.below(15); left > 0 && world.living().length > 0; left--) {
    const done =
      random.below(2) === 0
        ? pick(random, STORE_FAULTS)(world)
        : pick(random, disruptions)({ world, audit, story }, random)
    if (done !== undefined) story.push(`${world.now.toFixed(0)}: ${done}`)
    world.run(random.below(random.below(3) === 0 ? 10_000 : 1_000))
  }
  if (story.some(line => line.includes('flap'))) world.run(16_000)
}

function recover(world: RefereeWorld): void {
  const { store } = world
  Object.assign(world, { loss: 0, doubles: 0, delay: 5, darkUntil: 0 })
  Object.assign(store, { isDown: false, losesAnswer: () => false })
  world.cut.clear()
  store.cut.clear()
  let newest = world.add()
  const restart = (): void => void (newest = newest.expelled ? world.add() : newest)
  world.settle(AGREEMENT_MS, restart)
  const isClean = (): boolean => store.table.rows.length === world.living().length
  if (world.until(isClean, CLEANUP_MS) === undefined) throw new Error(`rows stay: ${JSON.stringify(store.table)}`)
}

/** Runs one seed, and returns what was wrong, if anything was. */
export function refereeFailure(seed: number): string | undefined {
  const world = new RefereeWorld(seed, seed % 2 === 0 ? FEW : {})
  const story: string[] = []
  Object.assign(world, { allowsHole: true, isOneMachine: seed % 5 === 0 })
  try {
    for (let count = 1 + world.random.below(6); count > 0; count--) world.add()
    world.run(world.random.below(4_000))
    disrupt(world, story)
    story.push(`${world.now.toFixed(0)}: all is well`)
    recover(world)
    return undefined
  } catch (error) {
    return `seed ${seed}: ${String(error)}\n${story.join('\n')}`
  }
}
