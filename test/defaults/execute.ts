// Runs a generated program in a simulation and in its model, and compares the two.
import { type Ref, node, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { clock, counter, journal, listener, publisher, storedCounter } from './actors.ts'
import { ActorModel, type Violation } from './model.ts'
import { type Actor, type Program, PUBLISHER, type Step, type StepOf, type Work } from './program.ts'

type Counter = Pick<Ref<typeof counter>, 'ask' | 'tell' | 'stop'>
const ignore = (): void => {}

export async function execute(program: Program): Promise<Violation[]> {
  const { seed, nodes } = program
  journal.length = 0
  try {
    if (nodes === 0) return await simulate(seed, system => new Execution(program, system).run())
    return await simulateNodes(seed, cluster => new Execution(program, cluster.system('a'), cluster).run(), { nodes })
  } catch (error) {
    return [{ rule: 'the simulation fails', detail: String(error) }]
  }
}

class Execution {
  readonly #program: Program
  readonly #system: Simulation
  readonly #cluster: SimulatedNodes | undefined
  readonly #refs = new Map<string, Counter>()
  readonly #movable = new Map<string, Pick<Ref<typeof counter>, 'move'>>()
  readonly #models = new Map<string, ActorModel>()
  readonly #violations: Violation[] = []
  /** By node: its join, and then its leave. */
  readonly #changes = new Map<string, Promise<unknown>>()
  readonly #otherNodes = new Set<string>()
  #publisher!: Ref<typeof publisher>
  #lastId = 0

  constructor(program: Program, system: Simulation, cluster?: SimulatedNodes) {
    this.#program = program
    this.#system = system
    this.#cluster = cluster
    clock.now = () => system.now()
    clock.sleep = ms => system.sleep(ms)
    for (const name of cluster?.names.slice(1) ?? []) this.#otherNodes.add(name)
    for (const one of cluster?.names.map(name => cluster.system(name)) ?? [system]) silence(one)
  }

  async run(): Promise<Violation[]> {
    await this.#spawn()
    for (const step of this.#program.steps) await this.#take(step)
    await this.#end()
    return [...this.#violations, ...this.#models.values().flatMap(model => model.compare(journal))]
  }

  async #spawn(): Promise<void> {
    const [system, { actors, end }] = [this.#system, this.#program]
    if (end === 'sigterm') await system.leaveOnSignal()
    const source = (this.#publisher = await system.spawn(publisher))
    this.#movable.set(PUBLISHER, source)
    const groups = new Map<string, { at(key: string): Counter }>()
    const spawnGroup = ({ host, hasStartedHook }: Actor): Promise<{ at(key: string): Counter }> => {
      if (host === 'persistent') return system.spawn(sharded(persistent(storedCounter), { init: {} }))
      return system.spawn(sharded(hasStartedHook ? listener : counter, { init: { source } }))
    }
    for (const actor of actors) {
      const { name, host, hasStartedHook } = actor
      this.#models.set(name, new ActorModel(actor))
      if (host === 'plain') {
        const ref = await system.spawn(hasStartedHook ? listener : counter, { name, source })
        this.#refs.set(name, ref)
        this.#movable.set(name, ref)
      } else {
        const kind = `${host} ${hasStartedHook}`
        if (!groups.has(kind)) groups.set(kind, await spawnGroup(actor))
        this.#refs.set(name, groups.get(kind)!.at(name))
        await this.#refs.get(name)!.ask.answer()
      }
      this.#models.get(name)!.start(system.now())
    }
  }

  async #take(step: Step): Promise<void> {
    switch (step.do) {
      case 'tell':
        for (let left = step.times; left > 0; left--) this.#tell(step.actor, step.work)
        return
      case 'ask':
        return await this.#ask(step.actor, step.work)
      case 'askEachOther': {
        const [one, other] = [this.#refs.get(step.actor)!, this.#refs.get(step.other)!]
        return void (await Promise.allSettled([one.ask.askPeer(other), other.ask.askPeer(one)]))
      }
      case 'stop':
        return await this.#stop(step)
      case 'move':
        return this.#move(step)
      case 'join':
      case 'leave':
        return await this.#changeCluster(step)
      case 'block': {
        await Promise.all(this.#changes.values())
        const release = this.#cluster!.block(step.node, 1)
        await this.#system.sleep(step.ms)
        return release()
      }
      case 'emit': {
        const id = ++this.#lastId
        await this.#expectSuccess('an ask fails', this.#publisher.ask.publish(id))
        for (const model of this.#models.values()) model.publish(id, this.#system.now())
        return
      }
      case 'sleep':
        return await this.#system.sleep(step.ms)
    }
  }

  #tell(actor: string, work: Work): void {
    const id = ++this.#lastId
    this.#models.get(actor)!.call(id, work, this.#system.now())
    this.#refs.get(actor)!.tell.call(id, work, this.#publisher)
  }

  async #ask(actor: string, work: Work): Promise<void> {
    const [id, model] = [++this.#lastId, this.#models.get(actor)!]
    const expected = model.call(id, work, this.#system.now())
    const reply = await this.#refs
      .get(actor)!
      .ask.call(id, work, this.#publisher)
      .catch((error: unknown) => error)
    model.start(this.#system.now())
    if (expected === undefined ? reply instanceof Error : reply === expected) return
    const rule = reply instanceof Error ? 'an ask fails' : 'a state is lost'
    this.#violations.push({ rule, detail: `${actor}: call ${id} gives ${String(reply)} for ${expected}` })
  }

  async #stop({ actor, isAwaited }: StepOf<'stop'>): Promise<void> {
    this.#models.get(actor)!.end(this.#system.now())
    const stopped = this.#refs.get(actor)!.stop()
    if (isAwaited) await this.#expectSuccess('a stop fails', stopped)
    else stopped.catch(ignore) // Its node may close before the answer comes.
  }

  /** A move may fail, as when its node leaves. The actor must then go on where it is. */
  #move({ actor, node: name, thread: number }: StepOf<'move'>): void {
    const move = async (): Promise<void> => {
      if (name !== undefined) await this.#changes.get(name)
      await this.#movable.get(actor)!.move(name === undefined ? thread(number) : node(name))
    }
    move().catch(ignore)
  }

  async #changeCluster({ do: change, node: name, isAwaited }: StepOf<'join' | 'leave'>): Promise<void> {
    const cluster = this.#cluster!
    const earlier = this.#changes.get(name)
    const apply = async (): Promise<void> => {
      await earlier
      if (change === 'join') silence(await cluster.join(name))
      else await cluster.leave(name)
    }
    if (change === 'join') this.#otherNodes.add(name)
    else this.#otherNodes.delete(name)
    this.#changes.set(name, this.#expectSuccess(`a ${change} fails`, apply()))
    if (isAwaited) await this.#changes.get(name)
  }

  /** Ends node `a` without a pause, and then the others. */
  async #end(): Promise<void> {
    const [system, cluster, { end }] = [this.#system, this.#cluster, this.#program]
    for (const model of this.#models.values()) model.end(system.now())
    if (end !== 'sigterm')
      await this.#expectSuccess(`a ${end} fails`, end === 'close' ? system.close() : system.leave())
    else if ((await system.sigterm()) !== 0) this.#violations.push({ rule: 'SIGTERM exits with 1', detail: '' })
    await Promise.all(this.#changes.values())
    const closes = this.#otherNodes.values().map(name => cluster!.system(name).close())
    await this.#expectSuccess('a close fails', Promise.all(closes))
  }

  async #expectSuccess(rule: string, promise: Promise<unknown>): Promise<void> {
    try {
      await promise
    } catch (error) {
      this.#violations.push({ rule, detail: String(error) })
    }
  }
}

/** Keeps the expected faults, and the timers' and events' dead letters, out of the log. */
function silence(system: Simulation): void {
  system.on('fault', ignore)
  system.on('deadLetter', ignore)
}
