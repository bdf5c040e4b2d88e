// The nodes of the week, and what an operator does to them: scale, deploy, stop for a night.
//
// Invariant: a node that stops in order gets a deadline that is longer than any step.
import type { Simulation } from '@troupe/actors/testing'
import type { BehaviorValue, SimCluster, SimNode } from '../../../packages/actors/test/fixtures/internals.ts'
import { Application, type Release } from './application.ts'
import type { Referee } from './referee.ts'

const STOP_MS = 60_000
const MAX_CALL_TRIES = 20

export class Fleet {
  /** Its `now` and `sleep` outlive its node. */
  readonly clock: Simulation
  /** Each release that has run, and when its last node has ended. */
  readonly history = new Map<Release, number>()
  release: Release
  readonly #cluster: SimCluster
  readonly #referee: Referee
  readonly #nodes = new Map<SimNode, Application>()
  #firstUp = Promise.withResolvers<void>()

  constructor(cluster: SimCluster, release: Release, referee: Referee) {
    this.#cluster = cluster
    this.#referee = referee
    this.release = release
    this.clock = cluster.nodes[0]!.system
  }

  get nodes(): SimNode[] {
    return [...this.#nodes.keys()]
  }

  /** Starts the application on the newest node. Its code is there before the first actor arrives. */
  async open(joined?: Promise<unknown>): Promise<void> {
    const node = this.#cluster.nodes.at(-1)!
    this.#referee.note(`node ${node.name} starts with ${JSON.stringify(this.release)}`)
    const application = new Application(node.system, this.release, this.#referee)
    node.world.behaviors.deployed.push(...(Object.values(application.workflows) as unknown as BehaviorValue[]))
    this.#nodes.set(node, application)
    this.history.set(this.release, Infinity)
    this.#referee.releases.push(this.release)
    await joined
    await application.start()
    this.#firstUp.resolve()
  }

  join(): Promise<void> {
    return this.open(this.#cluster.join(this.#cluster.nodes[0]!.world.count))
  }

  async stop(node: SimNode, how: 'leave' | 'close' | 'crash'): Promise<void> {
    const application = this.#nodes.get(node)!
    this.#referee.note(`node ${node.name}: ${how}`)
    application.state = 'stopping'
    if (how === 'leave') await this.#leave(node, application.release)
    else if (how === 'close') await node.system.close({ deadline: STOP_MS })
    else this.#referee.onCrash()
    node.system.crash()
    application.exit.resolve()
    application.state = how === 'crash' ? 'crashed' : 'stopped'
    this.#referee.note(`node ${node.name} has ended`)
    this.#nodes.delete(node)
    if (!this.#nodes.values().some(({ release }) => release === application.release))
      this.history.set(application.release, this.clock.now())
  }

  /** Actors do not move to older code. In a rollback they stop, and their keys are loaded again. */
  async #leave(node: SimNode, { version }: Release): Promise<void> {
    const [stayed] = (await this.#cluster.leave(node, STOP_MS)).left
    if (stayed !== undefined && version <= this.release.version) this.#referee.fault('an actor cannot move', stayed.why)
  }

  /** Replaces one node after the other. */
  async roll(release: Release): Promise<void> {
    this.release = release
    for (const node of this.nodes) {
      await this.join()
      await this.stop(node, 'leave')
    }
  }

  /** Closes all nodes, and starts as many after `downMs`. */
  async restart(release: Release, downMs: number): Promise<void> {
    const { nodes } = this
    this.#firstUp = Promise.withResolvers()
    await Promise.all(nodes.map(node => this.stop(node, 'close')))
    await this.clock.sleep(downMs)
    this.release = release
    while (this.#nodes.size < nodes.length) await this.join()
  }

  /** Makes a call on any node, and repeats it if it fails, as a client behind a load balancer does. */
  async call<T>(ask: (node: Application) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      await this.#firstUp.promise
      try {
        const node = [...this.#nodes.values()].findLast(({ state }) => state === 'up')!
        return await Promise.race([
          ask(node),
          node.exit.promise.then(() => Promise.reject(new Error('connection lost'))),
        ])
      } catch (error) {
        if (tries === MAX_CALL_TRIES) throw error
        await this.clock.sleep(1_000)
      }
    }
  }
}
