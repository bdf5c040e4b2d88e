// Answers other threads' recovery requests for this process's stalled main thread (core/cluster/stalls.ts). To vouch is
// to confirm that this process has had no actor from the nodes in question.
//
// Invariants:
// - The hub vouches only while the thread leaves frames unread, and only about nodes of which it has had no actor.
// - The hub keeps no request, because the sender repeats it.
// - The main thread still answers for itself when it resumes.
import * as frame from '../../core/frames/frame.ts'
import { callNames } from '../../core/thread/call-table.ts'
import type { Codec } from '../codec/codec.ts'
import type { HubClaims } from './claims.ts'
import type { StallDetector } from './stall-detector.ts'

const VOUCH = callNames.indexOf('vouch')
const HUB_NOTICE = callNames.indexOf('hubNotice')
const REPORT_NAMES = callNames.indexOf('reportNames')
const OPERATION_WORD = 4

type Question = [ticket: number, nodes: string[], areGone: boolean]
/**
 * What a local thread reports so that the networking thread can answer for a blocked main thread. `guest`: an actor of
 * that node came here. `name`: the next frame registers that actor's name. `nameGone`: forget that frame.
 */
type Notice =
  | [kind: 'checked']
  | [kind: 'guest' | 'guestGone', node: string]
  | [kind: 'name' | 'nameGone', actor: string]

export interface StallAnswersDeps {
  /** The stall detector of the main thread. */
  readonly stall: StallDetector
  readonly claims: HubClaims
  readonly codec: Codec
  /** True if this node accepts no more frames from `node`: their session has ended, or they have no link. */
  isGone(node: string): boolean
  /** Sends the main thread a frame to read, so that a stall becomes visible. */
  poke(): void
  /** Confirms to thread `asker`, in the main thread's name, that no actor came here from the nodes it asked about. */
  vouch(asker: number, ticket: number): void
  /** Passes on that a thread has checked the nodes that may be forgotten (ended-nodes.ts). */
  checked(thread: number): void
}

export class StallAnswers {
  readonly #deps: StallAnswersDeps
  readonly #guestNodes = new Set<string>()
  /** By local thread: the actor whose name registration that thread will send next, for safekeeping here. */
  readonly #claimants = new Map<number, string>()

  constructor(deps: StallAnswersDeps) {
    this.#deps = deps
  }

  /**
   * Handles a call from a local thread to the hub (the networking thread). `length` includes the frame's trailing word.
   */
  fromThread(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void {
    const { claims, stall, poke } = this.#deps
    const operation = words[(start >> 2) + OPERATION_WORD]! & 0xffff
    if (operation === VOUCH) {
      if (!stall.hasUnread) poke()
      this.#answer(this.#args(bytes, words, start, length - 4) as Question, from)
    } else if (operation === HUB_NOTICE) {
      const [kind, id] = this.#args(bytes, words, start, length - 4) as Notice
      if (kind === 'guest') this.#guestNodes.add(id)
      else if (kind === 'guestGone') this.#guestNodes.delete(id)
      else if (kind === 'checked') this.#deps.checked(from)
      else if (kind === 'name') this.#claimants.set(from, id)
      else claims.forget(id)
    } else claims.keep(this.#claimants.get(from)!, bytes.slice(start, start + length))
  }
  /**
   * Inspects a validated call from another node to the main thread, so that this networking thread can answer it if the
   * main thread is stalled. `length` excludes the frame's trailing word.
   */
  toMainThread(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void {
    const operation = words[(start >> 2) + OPERATION_WORD]! & 0xffff
    if (operation === VOUCH) this.#answer(this.#args(bytes, words, start, length) as Question, from)
    else if (operation === REPORT_NAMES) this.#deps.claims.requested()
  }

  #answer([ticket, nodes, areGone]: Question, asker: number): void {
    const { stall, isGone, vouch } = this.#deps
    if (!stall.isStalled || !stall.hasUnread) return
    if (nodes.every(id => !this.#guestNodes.has(id) && (!areGone || isGone(id)))) vouch(asker, ticket)
  }
  #args(bytes: Uint8Array, words: Int32Array, start: number, length: number): unknown {
    const end = start + length - frame.unusedIn(words[(start >> 2) + 1]!)
    return this.#deps.codec.decode(bytes, start + frame.HEADER_WORDS * 4, end, undefined)
  }
}
