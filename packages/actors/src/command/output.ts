// Writes a command's results to standard output, as text or as JSON, and its remarks to standard error.
//
// Invariants:
// - With `--json`, standard output has nothing but JSON, one value a line.
// - A view that lacks a node says so on standard error, and in the exit code.
import { createInterface } from 'node:readline/promises'
import { CONTROLS, escapeControls } from '../core/actors/keys.ts'
import { describeUnanswered, type View } from '../inspect/api.ts'
import { EXIT, type ExitCode } from './command.ts'
import { type Display, Screen } from './screen.ts'

/** What the command needs of its process. */
export interface Terminal {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean; setRawMode?(isRaw: boolean): unknown }
  readonly stdout: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly rows?: number
    hasColors?(): boolean
  }
  readonly stderr: NodeJS.WritableStream & { readonly columns?: number }
}

export class Output {
  readonly terminal: Terminal
  readonly isJson: boolean

  constructor(terminal: Terminal, isJson: boolean) {
    this.terminal = terminal
    this.isJson = isJson
  }

  get display(): Display {
    const { stdout } = this.terminal
    // A terminal that does not know its size reports 0.
    return { columns: stdout.columns || Infinity, hasColor: stdout.hasColors?.() ?? false }
  }

  /** Writes `value` as JSON, or what `draw` makes of it. */
  write(value: unknown, draw: (screen: Screen) => void, isComplete = true): void {
    if (this.isJson) return void this.terminal.stdout.write(`${jsonOf(value)}\n`)
    const screen = new Screen(this.display, isComplete)
    draw(screen)
    this.terminal.stdout.write(`${screen.lines.join('\n')}\n`)
  }
  /** Writes a view, and names the nodes that did not answer. */
  view(view: View, draw: (screen: Screen) => void): ExitCode {
    const isComplete = view.unanswered.length === 0
    this.write(view, draw, isComplete)
    for (const silent of view.unanswered) this.remark(describeUnanswered(silent))
    return isComplete ? EXIT.ok : EXIT.incomplete
  }
  /** Writes to standard error. Further lines are indented, so that a user's text cannot pass for another remark. */
  remark(text: string): void {
    this.terminal.stderr.write(`troupe: ${text.split('\n').map(escapeControls).join('\n  ')}\n`)
  }
  /** Asks a question that only "y" or "yes" confirms. Ctrl-C and Ctrl-D decline. */
  async confirm(question: string): Promise<boolean> {
    const { stdin, stderr } = this.terminal
    const { lines } = new Screen({ columns: stderr.columns || Infinity, hasColor: false }).paragraph(
      [`${question} [y/N]`],
      0,
    )
    const prompt = createInterface({ input: stdin, output: stderr })
    const closed = new Promise<undefined>(resolve => prompt.once('close', () => resolve(undefined)))
    const answer = await Promise.race([prompt.question(`${lines.join('\n')} `).catch(() => undefined), closed])
    prompt.close()
    if (answer === undefined) stderr.write('\n') // no Enter has ended the question's line
    return /^y(es)?$/i.test(answer?.trim() ?? '')
  }
}

/** `JSON.stringify` leaves some control characters and the bidirectional marks as they are. */
const jsonOf = (value: unknown): string =>
  JSON.stringify(value).replaceAll(CONTROLS, char => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
