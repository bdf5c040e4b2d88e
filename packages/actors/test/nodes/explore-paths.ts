// Takes all steps of one or two threads of a node, which send to a thread of another one, in every order: by the hubs,
// and by paths that are opened, break, are left and opened again, while threads and nodes are lost.
//
// The two ends of a path are the real ones, and so is what they have in shared memory. The hubs are a lane for each
// sender that loses nothing, in which system frames may go ahead of user frames and never the other way round.
// Invariant: a world depends on its steps alone, so it is made again from them.
import { HUB, ThreadIds } from '../../src/core/peers/thread-ids.ts'
import { PeerTables, SentTables } from '../../src/runtime/codec/wire-tables.ts'
import { DOUBT_BIT, NUMBERED_BIT, SYSTEM_BIT } from '../../src/runtime/lanes/remote-lanes.ts'
import type { Connection } from '../../src/runtime/net/transport.ts'
import { PathMemory } from '../../src/runtime/paths/memory.ts'
import { LastSequenceNumbers, SequenceNumbers } from '../../src/runtime/paths/numbers.ts'
import { PathReader } from '../../src/runtime/paths/reader.ts'
import { PathWriter } from '../../src/runtime/paths/writer.ts'
import { SimSymbols } from '../../src/testing/simulation/symbols.ts'
import { RemoteThreads } from '../../src/core/remote-threads.ts'

/**
 * u and s: a user and a system frame. x: a system frame of one that knows of the other sender's loss. L: one too large
 * for a ring.
 */
export interface Scene {
  readonly scripts: readonly string[]
  /** How many paths each opens; how many of all break. */
  readonly opens: readonly number[]
  readonly cuts?: number
  /**
   * The first sender is lost, and may run on; the receiver is; the receiver's node is declared down, and may run on;
   * the senders' node leaves, or is killed.
   */
  readonly ends?: 'sender' | 'receiver' | 'node' | 'leave' | 'kill'
}
/** What the hubs and threads around a path have to do, and what becomes of it when they do not. */
export type Rule = 'ring' | 'keep' | 'numbers' | 'mark' | 'fence' | 'doubt' | 'down' | 'wait' | 'read'
class Damage extends Error {}

const FIRST = 4_096
const SMALL = { rings: 1, ring: 256, rows: 2 }
const BOTH = [0, 1] as const
const WORD = 4

interface Posted {
  readonly bytes: Uint8Array
  readonly system: boolean
  readonly order: number
  /** Its sender knows of the other one's loss. */
  readonly knows: boolean
}
/** Bytes from a sender to the receiver; one frame comes at a time. */
class Pipe implements Connection {
  events = { opened() {}, data() {}, drained() {}, ended() {} }
  readonly credentials = { by: 'user', names: [] } as const
  readonly coming: Uint8Array[] = []
  isCut = false
  write(bytes: Uint8Array): boolean {
    if (this.isCut) return true
    const words = new Int32Array(bytes.slice().buffer)
    for (let at = 0; at < bytes.length;) {
      const size = (Math.abs(words[at >> 2]!) + 7) & ~7
      this.coming.push(bytes.slice(at, at + size))
      at += size
    }
    return true
  }
  cork(): void {}
  uncork(): void {}
  destroy(): void {
    this.isCut = true // what was written can still be read
  }
  finish(): void {}
  part(): void {}
}

class Sender {
  readonly memory = new PathMemory(PathMemory.create(SMALL))
  readonly lane: Posted[] = []
  readonly pipes: { readonly pipe: Pipe; readonly reader: PathReader; count: number }[] = []
  writer!: PathWriter
  next = 0
  opened = 0
  knows = false
  /** What it has sent, and others cannot see yet. */
  readonly unseen: number[] = []
  /** It has heard that the receiver's node is down. */
  hasHeard = false
  /** What came back: in doubt, or certain not to have arrived. */
  readonly back = new Map<number, boolean>()
}

class SmallWorld {
  readonly #scene: Scene
  readonly #broken: Rule | undefined
  readonly #senders: readonly Sender[]
  readonly #memory = new PathMemory(PathMemory.create(SMALL))
  readonly #numbers = new SequenceNumbers(this.#memory)
  readonly #got: number[][] = [[], []]
  readonly #sent: number[] = []
  /** What was sent to a node that was down. */
  readonly #late = new Set<number>()
  #order = 0
  #cuts: number
  /**
   * The first sender is lost, and the receiver knows; the receiver is; its node is down for all senders; the senders'
   * node has left.
   */
  #isLost = false
  #isTold = false
  #last: LastSequenceNumbers | undefined
  #isDown = false
  #hasLeft = false
  #isKilled = false

  constructor(scene: Scene, broken?: Rule) {
    this.#scene = scene
    this.#broken = broken
    this.#cuts = scene.cuts ?? 0
    this.#senders = scene.scripts.map((_, i) => this.#sender(i))
    for (const i of scene.scripts.keys()) this.#numbers.register(FIRST + i)
  }
  #sender(i: number): Sender {
    const sender = new Sender()
    sender.writer = new PathWriter(FIRST + 9, {
      hubs: {
        post: (bytes, length, system) => this.#post(sender, bytes.slice(0, length), system),
        publish: () => true,
      },
      now: () => 0,
      fenced: to =>
        (i === 0 && this.#isLost && this.#broken !== (to === HUB ? 'keep' : 'fence')) ||
        (to !== HUB && this.#isDown && this.#broken !== 'down'),
      touched: writer => void (writer.touched = true),
    })
    return sender
  }
  #post(sender: Sender, bytes: Uint8Array, system: boolean): void {
    // a lane takes nothing of a thread that was declared lost
    if (sender === this.#senders[0] && this.#isLost) return
    sender.lane.push({ bytes, system, order: this.#order++, knows: sender.knows })
  }

  /** Where there is more than enough to explore besides. */
  get #flushesAtOnce(): boolean {
    return this.#scene.ends === undefined || this.#scene.scripts.length > 1
  }

  // ── steps ───────────────────────────────────────────────────────────────────────────────────────────────────────

  /** What can happen now. */
  steps(): string[] {
    const steps: string[] = []
    const { scripts, opens, ends } = this.#scene
    for (const [i, sender] of this.#senders.entries()) {
      if (this.#isKilled) {
        steps.push(...this.#arrivals(sender, i))
        continue
      }
      const what = scripts[i]![sender.next]
      if (what !== undefined && (what !== 'x' || sender.knows) && !this.#hasLeft) steps.push(`${i} sends ${what}`)
      const lives = !(i === 0 && this.#isLost) && !this.#hasLeft
      if (!this.#hasLeft && sender.writer.isOpen) steps.push(`${i} leaves its path`)
      if (sender.writer.touched && !this.#flushesAtOnce && !this.#hasLeft) steps.push(`${i} flushes its path`)
      const mayOpen = !sender.writer.isOpen && sender.opened < opens[i]! && this.#last === undefined && !sender.hasHeard
      if (lives && mayOpen && (!sender.knows || this.#isTold)) steps.push(`${i} opens a path`)
      const { pipe, reader, count } = sender.pipes.at(-1) ?? {}
      if (
        !this.#hasLeft &&
        sender.writer.isOpen &&
        !pipe!.isCut &&
        count! > sender.writer.acknowledged &&
        !reader!.closed
      )
        steps.push(`${i} hears what was taken in`)
      if (this.#cuts > 0 && pipe?.isCut === false)
        for (let left = 0; left <= pipe.coming.length; left++) steps.push(`${i} loses its path but for ${left}`)
      if (this.#isDown && !sender.hasHeard) steps.push(`${i} learns that the node is down`)
      steps.push(...this.#arrivals(sender, i))
    }
    if (this.#isKilled) {
      // what its hub had sent comes ahead of the word
      if (!this.#isTold && this.#senders.every(({ lane }) => lane.length === 0)) steps.push('hubs tell of the node')
      return steps
    }
    const [first, second] = this.#senders
    if (ends === 'sender' && !this.#isLost) steps.push('0 is lost')
    if (this.#isLost && second?.knows === false) steps.push('1 hears of the loss')
    if (this.#isLost && !this.#isTold && first!.lane.length === 0) steps.push('hubs tell of the loss')
    if (ends === 'receiver' && this.#last === undefined) steps.push('receiver is lost')
    if (ends === 'node' && !this.#isDown) steps.push('node is down')
    const isQuiet = this.#senders.every(
      ({ lane, memory, unseen }) =>
        lane.length === 0 && unseen.length === 0 && (memory.isEmpty || this.#broken === 'wait'),
    )
    if (ends === 'leave' && !this.#hasLeft && isQuiet) steps.push('node leaves')
    if (ends === 'kill') for (let left = 0; left <= first!.lane.length; left++) steps.push(`node dies but for ${left}`)
    return steps
  }
  #arrivals(sender: Sender, i: number): string[] {
    const steps: string[] = []
    for (const [at, one] of sender.pipes.entries())
      if (this.#last === undefined && !(this.#isKilled && this.#isTold) && one.pipe.coming.length > 0)
        steps.push(`path ${i} ${at} brings`)
    for (const at of this.#nextByHubs(sender)) steps.push(`hubs ${i} ${at} bring`)
    return steps
  }
  /** Where in a lane the frames are that may come next: one of each class. */
  #nextByHubs({ lane }: Sender): number[] {
    const isFree = ({ knows }: Posted): boolean => !knows || this.#isTold
    const system = lane.findIndex(one => one.system)
    const user = lane.findIndex(one => !one.system)
    return [system, system >= 0 && system < user ? -1 : user].filter(at => at >= 0 && isFree(lane[at]!))
  }

  do(step: string): void {
    const [who, does, ...rest] = step.split(' ')
    if (who === 'hubs' && does === 'tell') return this.#isKilled ? this.#tellDown() : this.#tellLoss()
    if (who === 'hubs') return this.#bringByHubs(this.#senders[Number(does)]!, Number(does), Number(rest[0]))
    if (who === 'path') return this.#bringByPath(this.#senders[Number(does)]!, Number(rest[0]))
    if (who === 'receiver') return void (this.#last = new LastSequenceNumbers(this.#memory))
    if (who === 'node') return this.#end(does!, Number(rest.at(-1)))
    const sender = this.#senders[Number(who)]!
    switch (`${does} ${rest[0]}`) {
      case 'opens a':
        return this.#open(sender, Number(who))
      case 'flushes its':
        sender.writer.touched = false
        sender.writer.flush()
        return this.#shows(sender)
      case 'leaves its':
        sender.writer.leave()
        return this.#shows(sender)
      case 'learns that':
        sender.hasHeard = true
        sender.writer.giveUp((_, words, how) => this.#comesBack(sender, words[WORD]!, how === 'doubtful'))
        return this.#shows(sender)
      case 'hears what':
        return void sender.writer.acknowledge(sender.pipes.at(-1)!.count)
      case 'hears of':
        sender.knows = true
        if (this.#broken === 'mark') return
        sender.writer.barrier()
        return this.#shows(sender)
      case 'loses its': {
        this.#cuts--
        const { pipe } = sender.pipes.at(-1)!
        pipe.coming.length = Number(rest.at(-1))
        return void (pipe.isCut = true)
      }
      case 'is lost':
        return void (this.#isLost = true)
      default:
        return this.#send(sender, Number(who), rest[0]!)
    }
  }
  #open(sender: Sender, i: number): void {
    sender.opened++
    const pipe = new Pipe()
    const tables = { protocols: new SimSymbols(), methods: new SimSymbols(), places: RemoteThreads.create(8) }
    const places = new ThreadIds({ id: 'b~1', places: tables.places })
    const made = { pipe, count: 0 } as (typeof sender.pipes)[number]
    const reader = new PathReader(FIRST + i, pipe, new PeerTables({ ...tables, places, lives: () => 1 }, 'a~1'), {
      numbers: this.#numbers,
      enter: () => true,
      now: () => 0,
      fenced: () => false,
      receive: (_, words, start) => this.#take(i, words[(start >> 2) + WORD]!),
      after: () => () => {},
    })
    sender.pipes.push(Object.assign(made, { reader }))
    sender.writer.open(sender.memory.rings[0]!, pipe, new SentTables(tables.places, tables.protocols, tables.methods))
  }
  #send(sender: Sender, i: number, what: string): void {
    const number = i * 10 + sender.next++
    const system = what === 's' || what === 'x'
    const length = what === 'L' ? 128 : 28
    const words = new Int32Array(length >> 2)
    words[0] = length
    words[WORD] = number
    words[words.length - 1] = system ? SYSTEM_BIT : 0
    const bytes = new Uint8Array(words.buffer)
    sender.unseen.push(number)
    if (this.#isDown) this.#late.add(number)
    if (!sender.writer.isOpen) this.#post(sender, bytes, system)
    else sender.writer.send(words, bytes, length, system)
    if (this.#flushesAtOnce) sender.writer.flush()
    if (this.#flushesAtOnce || !sender.writer.isOpen) this.#shows(sender)
  }
  /** What a thread has not shown yet when it is declared lost is lost with it. */
  #shows(sender: Sender): void {
    if (!(sender === this.#senders[0] && this.#isLost)) this.#sent.push(...sender.unseen)
    sender.unseen.length = 0
  }

  // ── what arrives ────────────────────────────────────────────────────────────────────────────────────────────────

  #bringByPath(sender: Sender, at: number): void {
    const one = sender.pipes[at]!
    if (one.reader.isEmpty) one.reader.push(one.pipe.coming[0]!)
    one.reader.read(1)
    if (!one.reader.isEmpty) return
    one.pipe.coming.shift()
    one.count++
  }
  #bringByHubs(sender: Sender, i: number, at: number): void {
    const [{ bytes, system }] = sender.lane.splice(at, 1) as [Posted]
    this.#byHubs(i, bytes, system)
  }
  #byHubs(i: number, bytes: Uint8Array, system: boolean): void {
    const words = new Int32Array(bytes.buffer)
    const last = words.at(-1)!
    const isNumbered = (last & NUMBERED_BIT) !== 0
    const isMark = bytes.length === 12
    if (this.#isDown) {
      return isMark ? undefined : this.#comesBack(this.#senders[i]!, words[WORD]!, (last & DOUBT_BIT) !== 0)
    }
    if (isNumbered) {
      const number = words.at(-2)!
      if (this.#last !== undefined) {
        if (this.#broken !== 'numbers' && this.#last.has(FIRST + i, system, number)) return
      } else {
        const ahead = this.#numbers.ahead(FIRST + i, system, number)
        if (ahead > 1) throw new Damage('the hubs bring a frame ahead of its turn, which would have to be held')
        if (ahead < 1) return
        this.#numbers.take(FIRST + i, system, number)
      }
    }
    if (!isMark) this.#take(i, words[WORD]!)
  }
  #comesBack({ back }: Sender, number: number, isDoubtful: boolean): void {
    if (back.has(number)) throw new Damage('something comes back twice')
    back.set(number, isDoubtful && this.#broken !== 'doubt')
  }
  #take(i: number, number: number): void {
    const script = this.#scene.scripts[i]!
    const what = script[number % 10]!
    const got = this.#got[i]!
    if (this.#late.has(number)) throw new Damage('something arrives where the node was down when it was sent')
    if (i === 0 && this.#isTold) throw new Damage(`${what} comes after the word that its thread is lost`)
    if (what === 'x' && !this.#isTold) throw new Damage('the consequence of a loss comes ahead of the loss')
    if (got.includes(number)) throw new Damage(`${what} comes twice`)
    const isSystem = (one: string): boolean => one === 's' || one === 'x'
    for (let earlier = 0; earlier < number % 10; earlier++) {
      // user frames wait for all before them, and system frames for those of their class
      const matters = isSystem(script[earlier]!) || !isSystem(what)
      if (matters && !got.includes(i * 10 + earlier)) throw new Damage(`${what} comes ahead of ${script[earlier]}`)
    }
    got.push(number)
  }

  // ── ends ────────────────────────────────────────────────────────────────────────────────────────────────────────

  #tellLoss(): void {
    const { memory } = this.#senders[0]!
    const [ring] = new PathMemory(memory.rows.buffer).rings
    if (this.#broken !== 'ring') {
      for (let position = ring!.head; position !== ring!.tail; position = ring!.after(position)) {
        const at = ring!.at(position)
        const bytes = ring!.bytes.slice(at, at + ring!.words[at >> 2]!)
        this.#byHubs(0, bytes, (new Int32Array(bytes.buffer).at(-1)! & SYSTEM_BIT) !== 0)
      }
    }
    this.#isTold = true
    if (this.#sent.some(number => number < 10 && !this.#got[0]!.includes(number)))
      throw new Damage('a loss is told, and what the lost thread had sent is gone')
  }
  #end(how: string, left: number): void {
    if (how === 'leaves') return this.#leave()
    // for the hub, and later for each sender
    if (how === 'is') return void (this.#isDown = true)
    this.#isKilled = true
    this.#senders[0]!.lane.length = left
  }
  /** The senders' node was killed: the receiver reads what it had sent, and is then told. */
  #tellDown(): void {
    const [{ pipes }] = this.#senders as [Sender]
    const isNext = ({ pipe, reader }: (typeof pipes)[number]): boolean => {
      const words = pipe.coming[0] && new Int32Array(pipe.coming[0].buffer)
      if (words === undefined || reader.closed) return false
      const [number, last] = words.subarray((words[0]! >> 2) - 2, words[0]! >> 2)
      return this.#numbers.ahead(FIRST, (last! & SYSTEM_BIT) !== 0, number!) <= 1
    }
    const next = (): number => pipes.findIndex(isNext)
    if (this.#broken !== 'read') for (let at = next(); at >= 0; at = next()) this.#bringByPath(this.#senders[0]!, at)
    this.#isTold = true
    if (next() >= 0) throw new Damage('a node is down, and what had arrived of it is gone')
  }
  #leave(): void {
    this.#hasLeft = true
    if (this.#sent.some(number => !this.#got.flat().includes(number)))
      throw new Damage('a node has left, and not all that it has said')
  }
  /** Nothing more happens. */
  end(): void {
    if (this.#isKilled) return // with all that had not arrived
    for (const i of BOTH) {
      const back = this.#senders[i]?.back
      for (const number of this.#sent.filter(one => Math.floor(one / 10) === i)) {
        const arrived = this.#got[i]!.includes(number)
        const isBack = back!.has(number)
        if (!arrived && !isBack) throw new Damage('something has not arrived')
        if (arrived && isBack && back!.get(number) === false)
          throw new Damage('something came back as if it had not arrived')
      }
    }
  }
  get key(): string {
    const shown = (bytes: Uint8Array): string => new Int32Array(bytes.buffer).join()
    const senders = this.#senders.map(
      ({ unseen, lane, pipes, memory, writer, next, opened, knows, hasHeard, back }) => [
        lane.map(({ bytes, knows }) => [shown(bytes), knows]),
        pipes.map(({ pipe, count, reader }) => [pipe.coming.map(shown), pipe.isCut, count, reader.isEmpty]),
        [
          memory.rings[0]!.head,
          memory.rings[0]!.tail,
          writer.isOpen,
          writer.touched,
          writer.acknowledged,
          next,
          opened,
          knows,
        ],
        [hasHeard, ...unseen],
        [...back],
      ],
    )
    const ends = [this.#isLost, this.#isTold, this.#isDown, this.#hasLeft, this.#isKilled, this.#last !== undefined]
    return JSON.stringify([senders, [...this.#memory.rows], this.#got, this.#sent, [...this.#late], ends, this.#cuts])
  }
}

/** Every order of the steps of a scene. Gives how many states there are; throws Damage with the way to it. */
export function explorePaths(scene: Scene, broken?: Rule): number {
  const seen = new Set<string>()
  const rows: string[][] = [[]]
  for (let row = rows.shift(); row !== undefined; row = rows.shift()) {
    const world = new SmallWorld(scene, broken)
    try {
      for (const step of row) world.do(step)
      const { key } = world
      if (seen.has(key)) continue
      seen.add(key)
      const steps = world.steps()
      if (steps.length === 0) world.end()
      for (const step of steps) rows.push([...row, step])
    } catch (error) {
      if (!(error instanceof Damage)) throw error
      throw new Damage(`${error.message}:\n  ${row.join('\n  ')}`)
    }
  }
  return seen.size
}
