// One run of the search: pages follow a room through the gateways of three nodes, while the seed bans members, ends
// logins and disturbs the cluster. oracle.ts judges what the pages have received.
import { type Keyed, node, thread } from '@troupe/actors'
import { type Gateway, gateway } from '@troupe/actors/http'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type Facts, judgeEvents, judgeRights, judgeShown } from './oracle.ts'
import { COOKIE_MS, Page, READS } from './page.ts'
import { doorsTo, HOSTS, type Room, user } from './room.ts'
import { Web } from './web.ts'

const STEPS = 10
const NEXT_ROOM = new URL('./room.ts?next', import.meta.url)
/** In a calm cluster, a change must show within this time. */
const PROMPT_MS = 1_500
/** Covers a deadline, a renewal of the subscription, and a client's backoff. */
const SETTLE_MS = 30_000
/** Replicas have no disk here. If a second one is lost before the first is replaced, their group is lost. */
const REPAIR_MS = 3_000

interface Node {
  readonly system: Simulation
  readonly room: Room
  readonly api: Gateway<unknown>
}

class Run {
  readonly #cluster: SimulatedNodes
  readonly #host: string
  readonly #web: Web
  readonly #nodes = new Map<string, Node>()
  readonly #pages: Page[] = []
  readonly #revoked = new Set<string>()
  readonly #throwsIfExpired: boolean
  readonly #facts: Facts
  readonly story: string[] = []

  constructor(cluster: SimulatedNodes, web: Web, host: string) {
    this.#cluster = cluster
    this.#host = host
    this.#web = web
    this.#throwsIfExpired = web.pick([true, false])
    const feedLifetime = web.pick([8_000, 300_000])
    this.#facts = { host, feedLifetime, sentAt: [0], said: [], losses: [], revokedAt: new Map(), banned: new Set() }
    this.story.push(
      `feedLifetime ${feedLifetime}, an expired cookie ${this.#throwsIfExpired ? 'throws' : 'is ignored'}`,
    )
  }
  get #isGroup(): boolean {
    return !/^(plain|checkpoint|pool)$/.test(this.#host)
  }
  get #canStop(): boolean {
    return /^(singleton|sharded|persistent|available)$/.test(this.#host)
  }
  get #system(): Simulation {
    return this.#nodes.get(this.#anyNode)!.system
  }
  get #anyNode(): string {
    return this.#web.pick([...this.#nodes.keys()])
  }
  get #room(): Room {
    return this.#nodes.get(this.#anyNode)!.room
  }
  #note(text: string): void {
    this.story.push(`${Math.round(this.#web.now)} ${text}`)
  }

  async play(): Promise<string[]> {
    const web = this.#web
    for (const name of this.#cluster.names) await this.#serve(name, this.#cluster.system(name))
    await web.sleep(2_000)
    for (let count = 0; count < 6; count++) this.#openPage()
    const faults = await this.#changeCalmly()
    for (let step = 0; step < STEPS; step++) {
      const [name, disturb] = web.pick(Object.entries(this.#disturbances))
      this.#note(name)
      const disturbed = web.sleep(web.pick([0, 30])).then(disturb)
      if (web.pick([true, false])) await web.sleep(web.pick([0, 60, 120])).then(() => this.#ban())
      do {
        await web.pick(this.#actions)()
        await web.sleep(web.pick([0, 0, 20, 300]))
      } while (web.pick([true, true, true, false]))
      await disturbed
    }
    // A call is how a page notices that its login has ended, if its feeds' lifetime is not over.
    await web.sleep(COOKIE_MS)
    await Promise.all(this.#pages.map(page => page.ask('level')))
    await web.sleep(SETTLE_MS)
    faults.push(...(await this.#judgeShown('settled')), ...(await this.#changeCalmly()))
    for (const page of this.#pages) faults.push(...judgeEvents(page, this.#facts), ...judgeRights(page, this.#facts))
    for (const name of this.#nodes.keys()) this.#stopServing(name)
    return faults
  }
  async #changeCalmly(): Promise<string[]> {
    const faults: string[] = []
    for (let round = 0; round < 3; round++) {
      await this.#web.sleep(500)
      await this.#command('say')
      await this.#command('set')
      await this.#web.sleep(PROMPT_MS)
      faults.push(...(await this.#judgeShown('calm')))
    }
    return faults
  }
  async #judgeShown(when: string): Promise<string[]> {
    const faults = await Promise.all(this.#pages.map(page => judgeShown(page, this.#facts)))
    return faults.flat().map(fault => `${fault} (${when}, at ${Math.round(this.#web.now)})`)
  }

  async #serve(name: string, system: Simulation): Promise<void> {
    for (const event of ['log', 'fault', 'deadLetter'] as const) system.on(event, () => {})
    const hosted = HOSTS[this.#host]!
    const spawned: unknown = this.#isGroup
      ? await system.spawn(hosted)
      : ((await system.lookup(hosted, 'room')) ?? (await system.spawn(hosted, undefined, { name: 'room' })))
    const room = ((spawned as Partial<Keyed<never>>).at?.('lobby') ?? spawned) as Room
    const identify = ({ headers }: Request) => {
      const [who = '', until] = headers.get('cookie')!.split(' ')
      if (Number(until) > this.#web.now && !this.#revoked.has(who)) return user(who)
      if (this.#throwsIfExpired) throw new Error('jwt expired')
      return undefined
    }
    const api = gateway(system, doorsTo(room), { identify, feedLifetime: this.#facts.feedLifetime })
    this.#nodes.set(name, { system, room, api })
    this.#web.servers.set(name, { fetch: api.fetch, upgrade: api.upgrade })
  }
  #stopServing(name: string): Node {
    const served = this.#nodes.get(name)!
    this.#nodes.delete(name)
    this.#web.servers.delete(name)
    this.#web.cut(connection => connection.node === name)
    return served
  }

  // ── what users do ─────────────────────────────────────────────────────────────────────────────────────────────

  readonly #actions: (() => unknown)[] = [
    ...Array.from({ length: 5 }, () => () => this.#command('say')),
    ...Array.from({ length: 3 }, () => () => this.#command('set')),
    () => this.#openPage(),
    () => this.#web.pick(this.#pages).follow(this.#web.pick(READS)),
    () => this.#ban(),
    () => this.#web.pick([true, false, false]) && this.#endLogin(),
  ]
  async #command(name: 'say' | 'set' | 'setAndThrow', room = this.#room): Promise<void> {
    const n = this.#facts.sentAt.push(this.#web.now) - 1
    this.#note(`${name} ${n}`)
    const hasSucceeded = await this.#attempt(room.ask[name](n))
    if (hasSucceeded && name === 'say') this.#facts.said.push(n)
  }
  /** Resolves with true if the call succeeds. A call from a node that is killed never settles. */
  #attempt(call: Promise<unknown>): Promise<boolean> {
    const outcome = call.then(() => true).catch(() => false)
    return Promise.race([outcome, this.#web.sleep(6_000).then(() => false)])
  }
  #openPage(): void {
    const transport = this.#web.pick(['WebSocket', 'event stream'] as const)
    const page = new Page(this.#web, `p${this.#pages.length}`, transport)
    this.#note(`${page.name} opens: ${transport}`)
    this.#pages.push(page)
    for (const feed of ['said', 'secret', this.#web.pick(READS)] as const) page.follow(feed)
  }
  async #ban(): Promise<void> {
    const members = this.#pages.filter(({ name }) => !this.#facts.banned.has(name))
    if (members.length < 4) return this.#openPage()
    const { name } = this.#web.pick(members)
    this.#note(`ban ${name}`)
    this.#facts.banned.add(name)
    await this.#attempt(this.#room.ask.ban(name))
    await Promise.all([this.#command('set'), this.#command('say')])
  }
  #endLogin(): void {
    const page = this.#web.pick(this.#pages)
    if (page.loginEndsAt < Infinity) return
    const isRevoked = this.#web.pick([true, false])
    this.#note(`the login of ${page.name} ${isRevoked ? 'is revoked' : 'is no longer renewed'}`)
    page.loginEndsAt = this.#web.now + (isRevoked ? 0 : COOKIE_MS)
    if (!isRevoked) return
    this.#revoked.add(page.name)
    this.#facts.revokedAt.set(page.name, this.#web.now)
    for (const { api } of this.#nodes.values()) void api.dismiss(user, who => who === page.name)
  }

  // ── what goes wrong ───────────────────────────────────────────────────────────────────────────────────────────

  readonly #disturbances: Record<string, () => unknown> = {
    idleness: () => this.#web.sleep(4_000),
    'cut connections': () => this.#web.cut(() => this.#web.pick([true, false])),
    move: () => this.#isGroup || this.#room.move(this.#web.pick([node(this.#anyNode), thread(1)])).catch(() => {}),
    fault: () => this.#lose('state', () => this.#command('setAndThrow')),
    stop: () => this.#canStop && this.#lose('state', () => this.#attempt(this.#room.stop())),
    'two stops': () => this.#canStop && this.#lose('state', () => this.#stopTwice()),
    'lost thread': () => !/^(plain|pool)$/.test(this.#host) && this.#lose('contact', () => this.#loseThread()),
    kill: () => this.#isGroup && this.#lose('contact', () => this.#replace(name => this.#cluster.kill(name))),
    partition: () => this.#lose('contact', () => this.#partition()),
    leave: () => this.#lose('state', () => this.#replace(name => this.#cluster.leave(name))),
    'hot upgrade': () => Promise.all(Array.from(this.#nodes.values(), ({ system }) => system.upgrade(NEXT_ROOM))),
    deployment: async () => {
      for (const old of [...this.#nodes.keys()])
        await this.#lose('state', () => this.#replace(name => this.#cluster.leave(name), old))
    },
  }
  async #lose(what: 'state' | 'contact', run: () => unknown): Promise<void> {
    const loss = { what, from: this.#web.now, until: Infinity }
    this.#facts.losses.push(loss)
    await run()
    await this.#web.sleep(1_000)
    loss.until = this.#web.now
  }
  /** The actor between the stops may end before any gateway has found it. */
  async #stopTwice(): Promise<void> {
    const room = this.#room
    const stop = (): Promise<boolean> => this.#attempt(room.stop({ drain: true }))
    await stop()
    await Promise.all([this.#command('say', room), stop()])
  }
  async #replace(end: (name: string) => unknown, name = this.#anyNode): Promise<void> {
    this.#note(`node ${name} ends`)
    this.#stopServing(name)
    await end(name)
    await this.#web.sleep(this.#web.pick([100, 2_000]))
    await this.#serve(name, await this.#cluster.join(name))
    await this.#web.sleep(REPAIR_MS)
  }
  async #loseThread(): Promise<void> {
    this.#system.loseThread(1)
    if (this.#host.endsWith('replicated')) await this.#web.sleep(REPAIR_MS)
  }
  async #partition(): Promise<void> {
    const alone = this.#anyNode
    const others = [...this.#nodes.keys()].filter(name => name !== alone)
    this.#note(`node ${alone} is cut off`)
    for (const other of others) {
      this.#cluster.cut(alone, other)
      this.#cluster.cut(other, alone)
    }
    await this.#web.sleep(this.#web.pick([300, 3_000, 12_000]))
    for (const other of others) this.#cluster.mend(alone, other)
  }
}

/** Resolves with the promises that the run has broken, and with what has happened in it. */
export async function search(host: string, seed: number): Promise<{ faults: string[]; story: string[] }> {
  let web: Web | undefined
  const play = async (cluster: SimulatedNodes) => {
    const run = new Run(cluster, (web = new Web(cluster.system('a'))), host)
    return { faults: await run.play(), story: run.story }
  }
  try {
    return await simulateNodes(seed, play, { latency: 10 })
  } finally {
    web?.restoreGlobals()
  }
}
