// Prints important system events on standard error if they have no listener, so that they do not go unnoticed.
//
// Invariants:
// - An event is not printed if its caller already got an error (a rejected spawn), or the program caused it (a message
//   to an actor that it has stopped).
// - Unexpected dead letters are printed once per actor, method and reason, up to a limit, so a loop cannot flood the
//   screen.
// - Any text may quote a caller. So every line passes `printLine`, and none can fake another or control the terminal.
import { inspect } from 'node:util'
import { type DeadLetter, type DeadReason, MAILBOX_FULL } from '../../core/actors/dead-letters.ts'
import { displayActor, displayCall } from '../../core/actors/display-names.ts'
import { escapeControls } from '../../core/actors/keys.ts'
import type { Events } from '../../api/events.ts'

/** The reasons for which a dead letter is printed, each with its explanation. */
const PRINTED_REASONS: Partial<Record<DeadReason, string>> = {
  full: MAILBOX_FULL,
  unknown: 'it has no such method',
  unreadable: 'their arguments cannot be read on its thread or node; see that each codec is registered there',
}
const MAX_PRINTED_DEAD_LETTERS = 100
/** Matches the break before a line that could pass for a log line. The closing bracket of an object cannot. */
const UNINDENTED_LINE = /\n(?! |[\]}]$)/gm
const STATE_RESET = 'The actor restarts, so its state in memory was reset.'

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
      if (decision === 'restart' && method !== 'body') printLine(STATE_RESET)
    },
    unhandledRejection: ({ thread, error }) =>
      printLine(`unhandled rejection or exception on thread ${thread}:`, error),
    balanceFailed: ({ error }) => printLine('balance: the policy failed:', error),
    vaultFull: vault => this.#vaultFull(vault),
    threadLost: ({ thread, error }) => printLine(`thread ${thread} has ended:`, error),
    threadNotReplaced: ({ thread, why }) => printLine(`thread ${thread} is not replaced: ${why}`),
    threadBlocked: blocked => printLine(blockedLine(blocked)),
    threadFull: full => printLine(fullLine(full)),
    threadStuck: stuck => printLine(stuckLine(stuck)),
    log: ({ actor, key, level, text, data }) =>
      printAbout(key, `${level} ${displayActor(actor, key)}: ${text}`, ...(data === undefined ? [] : [data])),
    moveFailed: ({ actor, key, error }) => printAbout(key, `${displayActor(actor, key)} could not move:`, error),
    quarantined: quarantined => printLine(quarantinedLine(quarantined)),
    storeChanged: printStoreChange,
    storeRewound: rewound => printLine(rewoundLine(rewound)),
    // Nodes that join or leave in order need no operator's attention.
    nodeChanged({ node, to, why }) {
      if (to === 'suspect' || to === 'down') printLine(`node ${node} is ${to}: ${why}`)
    },
    minority: ({ why }) => printLine(why),
    expelled: ({ why }) => printLine(`this node no longer belongs to the cluster, and its system closes: ${why}`),
    linkFailed: ({ node, error }) => printLine(`the connection with node ${node} was ended: ${error.message}`),
    nameLost: ({ actor, name }) =>
      printLine(`${displayActor(actor)} has lost the name '${name}' to an actor of another node`),
    majority: null,
    moved: null,
    revived: null,
    shardLost: null,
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
    printLine(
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

/** Prints a line and values on standard error. Escapes control characters, and indents all lines after the first. */
export function printLine(line: string, ...values: unknown[]): void {
  printAbout(undefined, line, ...values)
}
/** Like `printLine`, and also escapes the line breaks of `key`, wherever it is quoted. */
function printAbout(key: string | undefined, line: string, ...values: unknown[]): void {
  const clean = (text: string): string =>
    (key === undefined ? text : text.replaceAll(key, () => escapeControls(key)))
      .replaceAll(/[^\n\t]+/g, escapeControls)
      .replaceAll(UNINDENTED_LINE, '\n  ')
  // a harmless value stays an object, for consoles that colour or collect it
  const shown = values.map(value => {
    const text = typeof value === 'string' ? value : inspect(value)
    const cleaned = clean(text)
    return cleaned === text ? value : cleaned
  })
  // with further arguments, the console reads a % in the first one as a placeholder
  console.error(values.length === 0 ? clean(line) : clean(line).replaceAll('%', '%%'), ...shown)
}
function blockedLine({ thread, ms, actor, method, at }: Events['threadBlocked']): string {
  const cause = actor === undefined ? '' : ` by ${displayCall(actor, method ?? '')}`
  return `thread ${thread} has been blocked for ${ms} ms${cause}${at === undefined ? '' : ` at ${at}`}; run long computations with run()`
}
function printStoreChange({ from, to, location, error }: Events['storeChanged']): void {
  if (to === 'down') printLine(`the store is down, and writes wait for it: ${error ?? location}`)
  else if (to === 'slow') printLine(`the store at ${location} is slow: ${error ?? 'calls take over a second'}`)
  else if (from !== 'opening') printLine(`the store at ${location} is up again`)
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
