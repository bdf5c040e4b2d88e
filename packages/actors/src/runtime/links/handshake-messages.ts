// Encodes the handshake messages: 256 bytes each, with fields at fixed offsets. Sizes are in parentheses.
//     all      0 magic (8) | 8 version (4) | 12 type (1), flags (1), 0 (2)
//     HELLO    16 incarnation (8) | 24 expected incarnation, or the acceptor's release (8) | 32 nonce (32)
//              | 64 cluster (64) | 128 name (64) | 192 expected name (64)
//     PROOF    16 stamp (8) | 24 generation (8) | 32 mac (32) | 64 dialer's release (8) | 72 lineage (8)
//     GO       16 generation (8) | 24 received (8)            CONFIRM  16 stamp (8) | 24 received (8)
//     REFUSE   16 reason (4) | 20 length of the text (4) | 32 mac (32) | 64 text (192)
// Words are in the machine's byte order, so a peer with the other order reads another version. Unused bytes must be zero.
import { isNodeName } from '../../core/peers/node-settings.ts'
import { LinkFailed, REFUSALS, type LinkRefusal, type NodeIdentity, type RefusalReason } from './errors.ts'

export const MESSAGE_BYTES = 256
const PROTOCOL_VERSION = 1
export const NONCE_BYTES = 32
const MAGIC = [0x9e, 0x74, 0x72, 0x6f, 0x75, 0x70, 0x65, 0x0a] // a non-ASCII byte, "troupe" and a newline
const TYPES = ['hello', 'proof', 'go', 'confirm', 'refuse'] as const
const HAS_SECRET_FLAG = 1
const MAX_TEXT_BYTES = 192
/** The offset and length of the MAC in a message. The MAC covers all other bytes. */
export const MAC = { at: 32, length: 32 } as const

export interface Hello {
  readonly type: 'hello'
  readonly from: NodeIdentity
  /** The node that the dialer expects. An empty name accepts any node, and incarnation 0 any incarnation. */
  readonly expects: { readonly name: string; readonly incarnation: number }
  readonly nonce: Uint8Array
  /** True if the sender has a shared secret, which both sides must then prove. */
  readonly secret: boolean
  /** The sender's protocol release; 0 if the message does not state it. */
  readonly release: number
}
/**
 * The data with which two nodes tell a duplicate connection from a reconnect (choice.ts). `stamp`: a counter of the
 * sender's handshake messages. `generation`: the number of its current connection to this peer, or 0.
 */
export interface LinkState {
  readonly stamp: number
  readonly generation: number
}
export interface Proof extends LinkState {
  readonly type: 'proof'
  /**
   * Identifies the last recovery of the cluster from one disk that the sender's data includes (lineage.ts). Omitted if
   * there was none.
   */
  readonly lineage?: number
  /** The sender's protocol release; 0 if the message does not state it. */
  readonly release: number
}
export interface Go {
  readonly type: 'go'
  readonly generation: number
  readonly received: number
}
export interface Confirm {
  readonly type: 'confirm'
  readonly stamp: number
  readonly received: number
}
export interface RefuseMessage extends LinkRefusal {
  readonly type: 'refuse'
}
export type HandshakeMessage = Hello | Proof | Go | Confirm | RefuseMessage

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export function encodeMessage(message: HandshakeMessage): Uint8Array {
  const bytes = new Uint8Array(MESSAGE_BYTES)
  const words = new Uint32Array(bytes.buffer)
  bytes.set(MAGIC)
  words[2] = PROTOCOL_VERSION
  bytes[12] = TYPES.indexOf(message.type) + 1
  switch (message.type) {
    case 'hello':
      bytes[13] = message.secret ? HAS_SECRET_FLAG : 0
      putNumber(words, 16, message.from.incarnation)
      putNumber(words, 24, message.expects.name === '' ? message.release : message.expects.incarnation)
      bytes.set(message.nonce.subarray(0, NONCE_BYTES), 32)
      encoder.encodeInto(message.from.cluster, bytes.subarray(64, 128))
      encoder.encodeInto(message.from.name, bytes.subarray(128, 192))
      encoder.encodeInto(message.expects.name, bytes.subarray(192, 256))
      return bytes
    case 'proof':
      putNumber(words, 16, message.stamp)
      putNumber(words, 24, message.generation)
      putNumber(words, 64, message.release)
      putNumber(words, 72, message.lineage ?? 0)
      return bytes
    case 'go':
      putNumber(words, 16, message.generation)
      putNumber(words, 24, message.received)
      return bytes
    case 'confirm':
      putNumber(words, 16, message.stamp)
      putNumber(words, 24, message.received)
      return bytes
    case 'refuse':
      words[4] = REFUSALS.indexOf(message.reason)
      words[5] = encoder.encodeInto(message.message, bytes.subarray(64, 64 + MAX_TEXT_BYTES)).written
      return bytes
  }
}

/**
 * Decodes and validates a 256-byte message. Throws LinkFailed if it is malformed; another protocol version yields a
 * refusal.
 */
export function decodeMessage(bytes: Uint8Array): HandshakeMessage {
  const copy = bytes.slice(0, MESSAGE_BYTES)
  const words = new Uint32Array(copy.buffer)
  if (copy.length !== MESSAGE_BYTES || MAGIC.some((byte, i) => copy[i] !== byte)) {
    throw malformed('it does not begin as the protocol of Troupe does: something else speaks there')
  }
  if (words[2] !== PROTOCOL_VERSION) {
    const message = `one side speaks version ${words[2]} of the links' protocol, the other ${PROTOCOL_VERSION}`
    return { type: 'refuse', reason: 'version', message: `${message}: run nodes of one release` }
  }
  const type = TYPES[copy[12]! - 1]
  if (type === undefined || copy[13]! > (type === 'hello' ? HAS_SECRET_FLAG : 0) || copy[14] !== 0 || copy[15] !== 0) {
    throw malformed('it is a message of no known type')
  }
  const [first, second] = type === 'refuse' ? [0, 0] : [number(words, 16), number(words, 24)]
  switch (type) {
    case 'hello':
      return decodeHello(copy, first, second)
    case 'proof': {
      assertZero(copy, 80)
      const lineage = number(words, 72)
      return { type, stamp: first, generation: second, release: number(words, 64), ...(lineage > 0 && { lineage }) }
    }
    case 'go':
      assertZero(copy, 32)
      return { type, generation: first, received: second }
    case 'confirm':
      assertZero(copy, 32)
      return { type, stamp: first, received: second }
    case 'refuse':
      return { type, reason: reason(words[4]!), message: text(copy, words[5]!) }
  }
}

function decodeHello(bytes: Uint8Array, incarnation: number, expected: number): Hello {
  const from = { cluster: name(bytes, 64), name: name(bytes, 128), incarnation }
  const asked = bytes[192] === 0 ? '' : name(bytes, 192)
  if (asked === '') assertZero(bytes, 192)
  if (incarnation === 0) throw malformed('a node without an incarnation')
  const [incarnationAsked, release] = asked === '' ? [0, expected] : [expected, 0]
  const expects = { name: asked, incarnation: incarnationAsked }
  return { type: 'hello', from, expects, nonce: bytes.slice(32, 64), secret: bytes[13] === HAS_SECRET_FLAG, release }
}

function name(bytes: Uint8Array, at: number): string {
  let end = at
  while (end < at + 64 && bytes[end] !== 0) end++
  const found = decoder.decode(bytes.subarray(at, end))
  if (!isNodeName(found)) throw malformed('a name must be 1 to 64 of A–Z a–z 0–9 _ . -')
  if (bytes.subarray(end, at + 64).some(byte => byte !== 0)) throw malformed('there are extra bytes after a name')
  return found
}

function reason(index: number): RefusalReason {
  const found = REFUSALS[index]
  if (found === undefined) throw malformed('it refuses for no known reason')
  return found
}

/** Decodes a peer's text for display. Control characters are replaced, so that a peer cannot send terminal commands. */
function text(bytes: Uint8Array, length: number): string {
  if (length > MAX_TEXT_BYTES) throw malformed('its text is longer than the message')
  return decoder.decode(bytes.subarray(64, 64 + length)).replaceAll(/\p{C}/gu, '?')
}

function putNumber(words: Uint32Array, at: number, value: number): void {
  words[at >> 2] = value % 2 ** 32
  words[(at >> 2) + 1] = Math.floor(value / 2 ** 32)
}
function number(words: Uint32Array, at: number): number {
  const value = words[at >> 2]! + words[(at >> 2) + 1]! * 2 ** 32
  if (value > Number.MAX_SAFE_INTEGER) throw malformed('a number of more than 53 bits')
  return value
}
function assertZero(bytes: Uint8Array, from: number): void {
  if (bytes.subarray(from).some(byte => byte !== 0)) throw malformed('there is something where nothing should be')
}
function malformed(what: string): LinkFailed {
  return new LinkFailed('malformed', `a message of the handshake is invalid: ${what}`)
}
