// Prints important system events on standard error if they have no listener, so that they do not go unnoticed.
//
// Invariants:
// - An event is not printed if its caller already got an error (a rejected spawn), or the program caused it (a message
//   to an actor that it has stopped).
// - Unexpected dead letters are printed once per actor, method and reason, up to a limit, so a loop cannot flood the
//   screen.
// - Keys are untrusted text. They cannot start a new line or send control codes to the terminal.
import { inspect } from 'node:util'
import { type DeadLetter, type DeadReason, MAILBOX_FULL } from '../../core/actors/dead-letters.ts'
import { displayActor, displayCall } from '../../core/actors/display-names.ts'
import { escapeControls } from '../../core/actors/keys.ts'
import type { Events } from '../../api/events.ts'
import { TurnExpired } from '../../core/errors.ts'

/** The reasons for which a dead letter is printed, each with its explanation. */
const PRINTED_REASONS: Partial<Record<DeadReason, string>> = {
  full: MAILBOX_FULL,
  unknown: 'it has no such method',
  unreadable: 'their arguments cannot be read on its thread or node; see that each codec is registered there',
}
const MAX_PRINTED_DEAD_LETTERS = 100
const STATE_RESET = 'The actor restarts, so its state in memory was reset.'
const HOW_TO_KEEP =
  "To keep it, throw a refusal, declare the error's class with declareRefusals, or set supervision: { onFault: 'resume' }."

/** Prints the events for which the program has no listener. */
export class Printer {
  readonly #deadLetters = new Set<string>()
  readonly #fullVaults = new Set<number>()

  /** How each event is printed, or null if it is not. */
  readonly #printers: { readonly [E in keyof Events]: ((data: Events[E]) => void) | null } = {
    deadLetter: letter => this.#deadLetter(letter),
    fault({ actor, key, method, error, decision }) {
      printAbout(key, `fault in ${displayCall(actor, method, key)} (${decision}):`, error)
      // A supervised goroutine restarts alone, and its actor keeps its state.
      if (decision === 'restart' && method !== 'body')
        console.error(STATE_RESET, ...(error instanceof TurnExpired ? [] : [HOW_TO_KEEP]))
    },
    unhandledRejection({ actor, key, thread, error }) {
      const where = actor === undefined ? `on thread ${thread}` : `in ${displayActor(actor, key)}`
      printAbout(key, `unhandled rejection ${where}:`, error)
    },
    balanceFailed: ({ error }) => console.error('balance: the policy failed:', error),
    vaultFull: vault => this.#vaultFull(vault),
    threadLost: ({ thread, error }) => console.error(`thread ${thread} has ended:`, error),
    threadNotReplaced: ({ thread, why }) => console.error(`thread ${thread} is not replaced: ${why}`),
    threadBlocked: blocked => console.error(blockedLine(blocked)),
    threadFull: full => console.error(fullLine(full)),
    threadStuck: stuck => console.error(stuckLine(stuck)),
    log: ({ actor, key, level, text, data }) =>
      printAbout(key, `${level} ${displayActor(actor, key)}: ${text}`, ...(data === undefined ? [] : [data])),
    moveFailed: ({ actor, key, error }) => printAbout(key, `${displayActor(actor, key)} could not move:`, error),
    quarantined: quarantined => console.error(quarantinedLine(quarantined)),
    storeChanged: printStoreChange,
    storeRewound: rewound => console.error(rewoundLine(rewound)),
    // Nodes that join or leave in order need no operator's attention.
    nodeChanged({ node, to, why }) {
      if (to === 'suspect' || to === 'down') console.error(`node ${node} is ${to}: ${why}`)
    },
    minority: ({ why }) => console.error(why),
    expelled: ({ why }) => console.error(`this node no longer belongs to the cluster, and its system closes: ${why}`),
    linkFailed: ({ node, error }) => console.error(`the connection with node ${node} was ended: ${error.message}`),
    nameLost: ({ actor, name }) =>
      console.error(`${displayActor(actor)} has lost the name '${name}' to an actor of another node`),
    majority: null,
    moved: null,
    revived: null,
    restarted: null,
    spawnFailed: null,
    threadReplaced: null,
    groupChanged: null,
    runProblem: null,
  }

  print(event: keyof Events, data: unknown): void {
    this.#printers[event]?.(data as never)
  }

  /**
   * Prints that a thread's vault (the memory for reviving its actors) is full, only once per thread, as each further
   * actor would repeat the message.
   */
  #vaultFull({ actor, key, thread, bytes }: Events['vaultFull']): void {
    if (this.#fullVaults.has(thread)) return
    this.#fullVaults.add(thread)
    const what = `the vault of thread ${thread} is full (${bytes} bytes)`
    console.error(
      `${what}: ${displayActor(actor, key)}, and others for which there is no room, cannot be started again if that thread is lost; raise createSystem({ vault })`,
    )
  }

  #deadLetter({ to, key, method, reason, detail, ran, count }: DeadLetter): void {
    const why = detail ?? PRINTED_REASONS[reason]
    const kind = `${to} ${method} ${reason} ${ran} ${key}`
    if (why === undefined || this.#deadLetters.has(kind) || this.#deadLetters.size >= MAX_PRINTED_DEAD_LETTERS) return
    this.#deadLetters.add(kind)
    const which = to === '' ? 'many actors' : displayCall(to, method, key)
    printAbout(key, `${count === 1 ? 'a dead letter' : `${count} dead letters`} to ${which}: ${why}`)
  }
}

/** Prints a line and values with the control characters of `key` escaped. Texts and errors may contain the raw key. */
function printAbout(key: string | undefined, line: string, ...values: unknown[]): void {
  const clean = (text: string): string => (key === undefined ? text : text.replaceAll(key, () => escapeControls(key)))
  const isPlain = key === undefined || escapeControls(key) === key
  // with further arguments, the console reads a % in the first one as a placeholder
  const first = values.length === 0 ? clean(line) : clean(line).replaceAll('%', '%%')
  if (isPlain) return console.error(first, ...values)
  // `inspect` indents a cause, which changes a key with line breaks. Indent all lines, so that none can pass for a log
  // line.
  const escaped = values.map(value => clean(inspect(value)).split('\n').map(escapeControls).join('\n  '))
  console.error(first, ...escaped)
}
function blockedLine({ thread, ms, actor, method, at }: Events['threadBlocked']): string {
  const cause = actor === undefined ? '' : ` by ${displayCall(actor, method ?? '')}`
  return `thread ${thread} has been blocked for ${ms} ms${cause}${at === undefined ? '' : ` at ${at}`}; run long computations with run()`
}
function printStoreChange({ from, to, location, error }: Events['storeChanged']): void {
  // The error comes from a server, and may quote a key.
  if (to === 'down') console.error(`the store is down, and writes wait for it: ${escapeControls(error ?? location)}`)
  else if (to === 'slow')
    console.error(`the store at ${location} is slow: ${escapeControls(error ?? 'calls take over a second')}`)
  else if (from !== 'opening') console.error(`the store at ${location} is up again`)
}
function rewoundLine({ location }: Events['storeRewound']): string {
  return `the store at ${location} has lost commits that it had confirmed, as after a restore or a failover to a lagging replica; persistent actors load their state again`
}
function fullLine({ thread, heap }: Events['threadFull']): string {
  return `the heap of thread ${thread} is ${Math.round(heap * 100)} % full: it takes no new actors while another thread has room`
}
function stuckLine({ thread }: Events['threadStuck']): string {
  return `thread ${thread} is in a native call and cannot be ended; the process cannot exit before that call returns`
}
function quarantinedLine({ actor }: Events['quarantined']): string {
  const advice = 'look for an endless loop or a crash in its handlers'
  return `${displayActor(actor)} has ended its thread several times, and is not started again; ${advice}`
}
