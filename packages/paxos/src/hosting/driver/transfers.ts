// Carries large messages between replicas. The sender offers such a message, and the receiver pulls it in pieces
// (pieces.ts). To the log, a transfer is one slow message, and a failed transfer a lost one, which it sends again.
//
// Invariant: a replica pulls one message at a time, and only one that it needs. So repeated offers cost almost nothing.
import type { Sealed } from '@troupe/actors/hosting'
import type { LogMessage } from '../../log/messages.ts'
import type { Replica } from '../../log/replica.ts'
import type { CheckedMachine } from '../machine/checked-machine.ts'
import { isRepairMessage } from '../machine/state-repair.ts'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'
import { Assembly, type Piece, type PieceRequest, PieceSource, RECEIVER_TIMEOUT_MS } from './pieces.ts'
import type { ReplicaPort } from './replica-port.ts'
import { bytesOf, entryBytes, LARGE_BYTES, MAX_MESSAGE_BYTES, sizeWarnings } from './sizes.ts'

/** How long a receiver waits for a piece before it asks again. After the last wait, it takes other offers. */
const PIECE_TIMEOUTS_MS = [1_000, 2_000, 4_000, 8_000]

type Message = LogMessage<Sealed>
interface Offer {
  readonly id: string
  readonly subject: Message['kind'] | 'repair'
  /** A replica that has decided this slot does not need the offered snapshot or entry. */
  readonly slot: number
}
type Transfer = { readonly offer: Offer } | { readonly pull: PieceRequest } | { readonly piece: Piece }
interface Incoming {
  readonly from: string
  readonly subject: Offer['subject']
  readonly assembly: Assembly
  attempts: number
}
interface Deps {
  readonly spec: ReplicaSpec
  readonly port: ReplicaPort
  readonly replica: Replica<Sealed, Sealed>
  readonly checked: CheckedMachine
}

/** True if a message needs a transfer. The log limits the size of an `accept` or `learn`, unless it has one entry. */
export function isLarge(message: Message): boolean {
  if (message.kind === 'accept') return entryBytes(message.entries[0]) > MAX_MESSAGE_BYTES
  if (message.kind === 'install') return bytesOf(message) > LARGE_BYTES
  return 'votes' in message && bytesOf(message) > MAX_MESSAGE_BYTES
}

export class Transfers {
  readonly source: PieceSource
  /** When to call `tick` next. */
  deadline = Infinity
  readonly #deps: Deps
  #incoming: Incoming | undefined = undefined
  /** The last decided slot that each other replica has reported, and when. */
  readonly #progress = new Map<string, { readonly decided: number; readonly at: number }>()
  readonly #warnings = new Set<string>()

  constructor(deps: Deps) {
    this.#deps = deps
    this.source = new PieceSource(deps.port)
  }

  /** Sends a large message. A replica that `isClosing` will serve no pieces, so it sends only what fits a message. */
  send(to: string, message: Message, isClosing: boolean): void {
    const { spec, port, replica } = this.#deps
    if (!isClosing) {
      const subject = isRepairMessage(message) ? 'repair' : message.kind
      const id = this.source.offer(message, `${subject} ${to}`)
      return this.#post(to, {
        offer: { id, subject, slot: 'from' in message ? message.from : replica.status.first - 1 },
      })
    }
    const fits = message.kind === 'install' && bytesOf(message) <= MAX_MESSAGE_BYTES
    if (fits || nodeOf(to) === nodeOf(spec.member)) port.peer(to)?.tell.receive(spec.member, message)
  }
  /** A transfer has the form of a `fetch` for nothing. */
  #post(to: string, transfer: Transfer): void {
    const message = { kind: 'fetch', decided: Number.MAX_SAFE_INTEGER, transfer } as const
    this.#deps.port.peer(to)?.tell.receive(this.#deps.spec.member, message)
  }

  /** Returns the message for the log: this one, or the one that it completes, or none. */
  receive(from: string, message: Message, now: number): Message | undefined {
    if (!('transfer' in message)) {
      if (message.kind === 'heartbeat' || message.kind === 'fetch')
        this.#progress.set(from, { decided: message.decided, at: now })
      return message
    }
    const transfer = message.transfer as Transfer
    if ('piece' in transfer) return this.#onPiece(from, transfer.piece, now)
    if ('offer' in transfer) this.#onOffer(from, transfer.offer, now)
    else this.#onPull(from, transfer.pull, now)
    return undefined
  }
  #onOffer(from: string, offer: Offer, now: number): void {
    const { id, subject } = offer
    const current = this.#incoming
    const hasSenderRestarted = current?.from === from && current.subject === subject && current.assembly.id !== id
    if ((current === undefined || hasSenderRestarted) && this.#needs(offer))
      this.#pull((this.#incoming = { from, subject, assembly: new Assembly(id), attempts: 0 }), now)
  }
  #needs({ subject, slot }: Offer): boolean {
    const { replica, checked } = this.#deps
    if (subject === 'repair') return checked.divergence !== undefined
    return subject === 'promise' ? replica.status.role === 'candidate' : replica.decided < slot
  }
  #onPull(from: string, request: PieceRequest, now: number): void {
    // a key's replica may send no heartbeats while it pulls
    this.#progress.set(from, { decided: this.#progress.get(from)?.decided ?? 0, at: now })
    const piece = this.source.read(request)
    if (piece !== undefined) this.#post(from, { piece })
  }
  #onPiece(from: string, piece: Piece, now: number): Message | undefined {
    const incoming = this.#incoming
    if (incoming?.from !== from) return undefined
    const requests = incoming.assembly.add(piece)
    if (requests === undefined) return undefined
    const { result, next } = incoming.assembly
    incoming.attempts = 0
    this.#pull(incoming, now, result === undefined ? requests : [next])
    if (result === undefined) return undefined
    this.#endIncoming()
    const { spec, port } = this.#deps
    const message = port.decode(result) as Message
    // the entries after the snapshot must be requested, as the leader of an idle key sends nothing by itself
    if (message.kind === 'install')
      port.peer(from)?.tell.receive(spec.member, { kind: 'fetch', decided: message.snapshot.slot })
    return message
  }
  #pull(incoming: Incoming, now: number, requests = [incoming.assembly.next]): void {
    const timeout = PIECE_TIMEOUTS_MS[incoming.attempts++]
    if (timeout === undefined) return this.#endIncoming()
    this.deadline = now + timeout
    for (const pull of requests) this.#post(incoming.from, { pull })
  }
  #endIncoming(): void {
    this.#incoming = undefined
    this.deadline = Infinity
  }
  tick(now: number): void {
    if (now >= this.deadline) this.#pull(this.#incoming!, now)
    this.source.dropExpired(now)
    for (const [member, { at }] of this.#progress) if (at + RECEIVER_TIMEOUT_MS <= now) this.#progress.delete(member)
  }

  /** The first slot that a running replica may lack. Without it, that replica would need one more snapshot. */
  get firstNeeded(): number {
    return Math.min(...this.#progress.values().map(({ decided }) => decided + 1))
  }
  warnOfSize(bytes: number): void {
    const { spec, port } = this.#deps
    const isBesideDisk = spec.isDurable && nodeOf(spec.member) === port.wall.node
    for (const text of sizeWarnings(bytes, isBesideDisk)) this.#warnOnce(`${spec.group}: ${text}`)
  }
  #warnOnce(text: string): void {
    if (!this.#warnings.has(text)) this.#deps.port.log('warn', text)
    this.#warnings.add(text)
  }
}
