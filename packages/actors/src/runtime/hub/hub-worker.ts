// The thread of the hub: sockets, membership, and lanes to all threads of this process. Users' code cannot block it, as
// none is ever loaded here.
//
// Invariants: it says `open` once it listens, and then all news in order; it ends when it is told to, or with its
// process.
import { hostname } from 'node:os'
import { setTimeout } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import type { Peer } from '../../core/links/handshake.ts'
import { BLANK, Lineage } from '../../core/links/lineage.ts'
import { type LinkRefusal, nodeId } from '../../core/links/errors.ts'
import type { HubNews, HubOrder, NodeSettings } from '../../core/peers/node-settings.ts'
import { HUB, MOST_FAR, Places } from '../../core/peers/places.ts'
import { NAMES_PASS_ON } from '../../core/peers/release.ts'
import { travelKinds } from '../../core/thread/travel-kinds.ts'
import { Clock } from '../threads/clock.ts'
import { Codec } from '../codec/codec.ts'
import { EventLoop } from '../threads/event-loop.ts'
import { Hub } from './hub.ts'
import { type About, HubMembers, packAbout } from './members.ts'
import { KnownNodes } from './known-nodes.ts'
import { OwnNews } from './own-news.ts'
import { storeLineage } from '../../disk/recovery-record.ts'
import { SeedAddresses } from './seed-addresses.ts'
import { VoteFile } from './vote-file.ts'
import { Lanes } from '../lanes/lanes.ts'
import { Lease } from '../lanes/lease.ts'
import type { Link, LinkEvents } from '../net/link.ts'
import { Links } from '../net/links.ts'
import { FarMarks } from '../paths/marks.ts'
import { PathMemory } from '../paths/memory.ts'
import { Pulse } from '../lanes/pulse.ts'
import { SharedMemory } from '../lanes/shared-memory.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { TcpTransport } from '../net/tcp.ts'
import type { Carrier, CarrierModule } from '../net/transport.ts'
import { localTransport } from '../net/local.ts'
import type { SystemParts } from '../threads/system-parts.ts'
import { wireNames } from '../codec/wire-tables.ts'

export interface HubTask {
  readonly parts: SystemParts
  readonly settings: NodeSettings
}
/** Of numbers for threads of other nodes: how many may be used until somebody is told that they will run out. */
const MANY_FAR = MOST_FAR * 0.9
/** ms that what was sent last has to arrive, and between two looks whether it has. */
const LINGER = 500
const PAUSE = 5
/** ms between two looks at the time (core/membership/times.ts: tick). */
const TICK = 50
/** ms between two looks whether others are still there, for a node that is to join them. */
const AGAIN = 1_000
/** Between two lookups of the names in `join`, once this node is a member. */
const LOOKUP_INTERVAL_MS = 5_000
/** Ticks between two looks whether there is anything new to be told about this node. */
const ABOUT = 10

class HubThread {
  readonly #lanes: Lanes
  readonly #loop: EventLoop
  readonly #links: Links
  readonly #hub: Hub
  readonly #settings: NodeSettings
  readonly #codec: Codec
  readonly #clock: Clock
  readonly #lease: Lease
  readonly #pulses: Pulse[]
  readonly #count: number
  readonly #news: (news: HubNews) => void
  readonly #dataDir: string | undefined
  readonly #known: KnownNodes | undefined
  readonly #lineage: Lineage
  #votes: VoteFile | undefined
  /** Where the nodes speak over a server: then there are no sockets. */
  readonly #carrier: Carrier | undefined
  #members: HubMembers | undefined
  #tcp: TcpTransport | undefined
  #behaviors: readonly string[] = []
  readonly #ownNews = new OwnNews()
  readonly #places: SharedTable
  #isWarned = false
  #ticks = 0
  #lives = 0
  /** It is a member, or never will be. */
  #isSettled = false
  #timer: NodeJS.Timeout | undefined

  constructor({ parts, settings }: HubTask, news: (news: HubNews) => void, carrier: Carrier | undefined) {
    this.#settings = settings
    this.#carrier = carrier
    this.#news = news
    this.#count = parts.threads - 1
    const { dataDir } = parts.node!
    this.#dataDir = dataDir
    this.#known =
      dataDir === undefined || carrier !== undefined
        ? undefined
        : new KnownNodes(dataDir, settings.name, settings.cluster)
    this.#lineage = new Lineage(settings.lineage ?? BLANK, settings.foundsAlone === true, {
      store: lineage => storeLineage(dataDir, lineage),
      reconnect: () => [...this.#links.all()].forEach(link => link.cut()),
    })
    const memory = new SharedMemory(parts.memory!)
    this.#lanes = new Lanes(memory, HUB)
    this.#pulses = Array.from({ length: memory.slots }, (_, slot) => new Pulse(memory.board, slot))
    this.#clock = new Clock(parts.origin)
    this.#lease = new Lease(parts.node!.lease)
    const now = (): number => this.#clock.now()
    const tables = {
      places: new SharedTable(parts.node!.places),
      protocols: new SharedTable(parts.protocols),
      methods: new SharedTable(parts.methods),
    }
    this.#places = tables.places
    const places = new Places({ id: parts.node!.id, places: tables.places })
    this.#codec = new Codec(
      new SharedTable(parts.shapes),
      travelKinds,
      undefined,
      wireNames(places, tables.protocols, now),
    )
    this.#hub = new Hub({
      lanes: this.#lanes,
      places,
      tables,
      codec: this.#codec,
      stops: parts.node!.stops,
      replaced: parts.node!.replaced,
      paths: thread => {
        const own = parts.node!.paths[memory.board.slotOf(thread)]
        return own && new PathMemory(own)
      },
      marks: new FarMarks(parts.node!.marks),
      now,
    })
    this.#links = this.#open()
    this.#loop = new EventLoop({
      lanes: this.#lanes,
      clock: this.#clock,
      run: () => {
        this.#hub.flush()
        return false
      },
      receive: this.#hub.receive,
      expecting: () => false,
    })
  }

  #open(): Links {
    const { name, incarnation, cluster, secret, tls, insecure } = this.#settings
    const options = tls !== undefined ? { tls } : insecure ? ({ insecure: true } as const) : undefined
    this.#tcp = options && new TcpTransport(options)
    const wake =
      <A extends unknown[]>(run: (...args: A) => void) =>
      (...args: A): void => {
        run(...args)
        this.#loop.wake()
      }
    const events: LinkEvents = {
      attached: wake((link: Link) => {
        this.#hub.attached(link)
        this.#members?.step({ kind: 'connected', id: link.id })
      }),
      detached: wake((link: Link, why) => {
        if (why instanceof Error) {
          this.#news({ kind: 'linkFailed', id: link.id, message: why.message })
          this.#members?.garbled(link, `it has sent invalid data: ${why.message}`)
        }
        this.#members?.step({ kind: 'closed', id: link.id })
      }),
      record: wake((link: Link, kind: number, bytes: Uint8Array, start: number, end: number) =>
        this.#hub.record(link, kind, bytes, start, end),
      ),
      beat: wake((link: Link, bytes: Uint8Array, start: number, end: number) =>
        this.#members?.beat(link, bytes, start, end),
      ),
      room: wake((link: Link) => this.#hub.room(link)),
    }
    return new Links({
      self: { cluster, name, incarnation },
      transports: this.#carrier ? [this.#carrier] : [localTransport(), ...(this.#tcp === undefined ? [] : [this.#tcp])],
      secret,
      lineage: () => this.#lineage.value,
      events: {
        ...events,
        admit: peer => this.#impostor(peer) ?? this.#lineage.admit(peer) ?? this.#members?.admit(peer),
        turnedAway: failure => {
          this.#news({ kind: 'turnedAway', message: failure.message })
          this.#members?.turnedAway(failure)
        },
      },
    })
  }

  /** A server between the nodes says who speaks. */
  #impostor({ name, names }: Peer): LinkRefusal | undefined {
    if (this.#carrier === undefined || names.includes(name)) return undefined
    return { reason: 'not-admitted', message: `node ${names.join()} says that it is node ${name}` }
  }

  async begin(): Promise<void> {
    const { name, incarnation, listen, advertise, foundsAlone } = this.#settings
    const carrier = this.#carrier
    if (this.#dataDir !== undefined) this.#votes = await VoteFile.open(this.#dataDir, nodeId(this.#settings))
    const own: string[] = []
    for (const address of carrier ? [carrier.address] : listen) own.push(await this.#links.listen(address))
    const addresses = advertise.length > 0 ? advertise : own
    const seeds = new SeedAddresses(foundsAlone ? [] : this.#seeds(addresses), addresses)
    const expect = foundsAlone ? 1 : this.#settings.expect
    const join = carrier && !foundsAlone ? await this.#others(carrier) : await seeds.resolve()
    const settings = { name, incarnation, addresses, join, expect, about: packAbout(this.#describe()) }
    this.#members = new HubMembers(settings, {
      hub: this.#hub,
      links: this.#links,
      codec: this.#codec,
      lease: this.#lease,
      known: this.#known,
      votes: this.#votes,
      now: () => this.#clock.awake(), // whom it has heard, and when, is what leases are made of
      news: news => {
        if (news.kind === 'changed' && news.self && news.to === 'up') this.#settle()
        if (news.kind === 'expelled') {
          this.#hub.expelled()
          carrier?.withdraw()
        }
        this.#news(news)
      },
    })
    if (carrier !== undefined) {
      carrier.events = {
        found: address => this.#members!.meet(address),
        deaf: ms => this.#members!.step({ kind: 'deaf', ms }),
      }
      void this.#mayFound(carrier)
    }
    this.#news({ kind: 'open', addresses })
    // these have connected while this node looked for its seeds
    for (const { id, attached } of [...this.#links.all()]) if (attached) this.#members.step({ kind: 'connected', id })
    // behind what has come meanwhile: after a time without a processor a heartbeat is to say that this was heard
    this.#timer = setInterval(() => setImmediate(() => this.#timer && this.#tick()), TICK)
    this.#tick()
    if (seeds.hasNames) void this.#followNames(seeds)
  }
  /** The addresses of a name change as nodes come and go. A member looks there for a cluster that was founded apart. */
  async #followNames(seeds: SeedAddresses): Promise<void> {
    while (this.#timer !== undefined) {
      await setTimeout(this.#isSettled ? LOOKUP_INTERVAL_MS : AGAIN, undefined, { ref: false })
      const join = await seeds.resolve()
      if (this.#timer !== undefined) this.#members!.step({ kind: 'seeds', join })
    }
  }
  #settle(): void {
    this.#isSettled = true
    this.#lineage.settle()
    this.#carrier?.settle()
  }
  /** Whoever was in a cluster may have gone before this node could join it: then it founds one. */
  async #mayFound(carrier: Carrier): Promise<void> {
    while (!this.#isSettled) {
      await setTimeout(AGAIN)
      if (!this.#isSettled && (await carrier.find()).isAlone) return this.#members!.step({ kind: 'alone' })
    }
  }
  /** Where there is a cluster, this node joins it, and founds no other one. */
  async #others(carrier: Carrier): Promise<readonly string[]> {
    const { addresses, isFounded } = await carrier.find()
    return isFounded ? addresses : [carrier.address, ...addresses]
  }
  /**
   * Whoever was told of nobody founds a cluster, unless there is one that it was in: it may still found one if nobody
   * of that is there.
   */
  #seeds(own: readonly string[]): readonly string[] {
    const { join } = this.#settings
    const known = this.#known?.addresses ?? []
    return join.length > 0 || known.length === 0 ? join : [...own, ...known]
  }
  #tick(): void {
    const { lives } = this.#lanes.memory.board
    if (lives !== this.#lives) {
      this.#lives = lives
      this.#members!.tellAgain()
    }
    this.#hub.look()
    // who keeps the names follows from it: so that is told before anybody else can connect
    if (this.#ticks++ % ABOUT === 0) this.#tellAbout()
    this.#members!.tick()
    this.#loop.wake()
  }

  /** Which threads here take actors, and how many each has. */
  #describe(): About {
    const { board } = this.#lanes.memory
    const lines = this.#count === 0 ? [0] : Array.from({ length: this.#count }, (_, i) => i + 1)
    const lives = lines.map(line => board.current(line)).filter(life => !board.gone(life))
    const threads = lives.map(life => [life, this.#pulses[board.slotOf(life)]!.actors] as const)
    const computes = this.#hub.computes && this.#canPassNamesOn
    return {
      threads,
      behaviors: this.#behaviors,
      zone: this.#settings.zone,
      ...(computes && { computes }),
      isCutOff: this.#members?.checkCutOff() ?? false,
      ...(this.#carrier && { machine: hostname() }),
    }
  }
  /**
   * A node that does not know of it would neither ask who keeps the names meanwhile, nor claim its own again
   * afterwards.
   */
  get #canPassNamesOn(): boolean {
    return [...this.#links.all()].every(({ peer }) => peer.release >= NAMES_PASS_ON)
  }
  #tellAbout(): void {
    this.#warn()
    const about = this.#describe()
    const members = this.#members!
    if (this.#ownNews.isDue(about, this.#ticks, members.count)) members.step({ kind: 'about', about: packAbout(about) })
  }

  /** Once they have run out, this node can meet no other one, and ends: whoever restarts it before loses nothing. */
  #warn(): void {
    if (this.#isWarned || this.#places.length < MANY_FAR) return
    this.#isWarned = true
    const text = `node ${this.#settings.name} has met ${this.#places.length} threads of other nodes, and can tell ${MOST_FAR} apart: restart it soon`
    process.emitWarning(text, 'TroupeWarning')
  }

  order(order: HubOrder): void {
    switch (order.kind) {
      case 'behaviors':
        this.#behaviors = order.behaviors
        return this.#members && this.#tellAbout()
      case 'say':
        return void this.#say()
      case 'measure':
        return this.#news({ kind: 'unconfirmed', links: this.#hub.unconfirmed })
      case 'leave':
      case 'left':
        return this.#members?.step({ kind: order.kind })
      case 'certificates':
        return this.#tcp?.renew(order.tls)
      case 'close':
        return void this.#close()
    }
  }
  async #say(): Promise<void> {
    while (this.#members?.mayGo === false) await setTimeout(PAUSE)
    await this.#sent(() => this.#hub.pending)
    this.#news({ kind: 'said' })
  }
  /** Resolves when others have received all that was sent, or after a while. */
  async #sent(isPending: () => boolean): Promise<void> {
    this.#gather()
    for (let waited = 0; isPending() && waited < LINGER; waited += PAUSE) await setTimeout(PAUSE)
  }
  #gather(): void {
    while (this.#lanes.poll(this.#hub.receive));
    this.#hub.flush()
  }
  async #close(): Promise<void> {
    this.#isSettled = true
    // what the threads have said last goes ahead of the word that they are gone
    this.#gather()
    this.#members?.step({ kind: 'left' })
    // whoever hears that this node has left confirms nothing any more, and closes the connection
    await this.#sent(() => [...this.#links.all()].some(({ attached, pending }) => attached && pending > 0))
    clearInterval(this.#timer)
    this.#timer = undefined
    await Promise.all([this.#links.close(), this.#known?.settled()])
    await this.#carrier?.close()
    await this.#votes?.close() // last: the next owner of the lock tells others that this node has ended
    this.#lanes.end()
    this.#loop.close()
    parentPort!.unref()
    parentPort!.close?.() // Deno has no such method
  }
}

async function run(task: HubTask): Promise<void> {
  const port = parentPort!
  const news = (news: HubNews): void => port.postMessage(news)
  // the program hears only the warnings of its main thread; that node:sqlite is experimental is not its concern
  process.removeAllListeners('warning').on('warning', ({ name, message }) => {
    if (name !== 'ExperimentalWarning') news({ kind: 'warning', name, message })
  })
  const early: HubOrder[] = []
  let thread: HubThread | undefined
  port.on('message', (order: HubOrder) => {
    if (thread !== undefined) thread.order(order)
    else if (order.kind === 'close') process.exit() // this thread: nothing is open yet
    else early.push(order)
  })
  try {
    thread = new HubThread(task, news, await carrierOf(task.settings, news))
    for (const order of early) thread.order(order)
    await thread.begin()
  } catch (error) {
    news({ kind: 'failed', error: error as Error })
  }
}
async function carrierOf(
  { over, cluster, name, incarnation }: NodeSettings,
  news: (news: HubNews) => void,
): Promise<Carrier | undefined> {
  if (over === undefined) return undefined
  const { open } = (await import(over.module)) as CarrierModule
  return open(over.options, { cluster, name, incarnation }, why => news({ kind: 'waits', why }))
}

void run(workerData as HubTask)
