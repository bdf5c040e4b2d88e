// The demo's output device, and the formatting of numbers and text for it.
//
// Invariants:
// - All colour goes through `paint`, which adds none without a terminal or with NO_COLOR. Text never depends on colour.
// - Numbers are formatted the same in every locale.
import { styleText } from 'node:util'

export type Paint = 'bold' | 'cyan' | 'dim' | 'green' | 'red' | 'yellow'

export interface Screen {
  /** True for a terminal, on which output can be redrawn. */
  readonly live: boolean
  /** The current width of the screen, which changes with the window. */
  readonly columns: number
  write(text: string): void
  paint(how: Paint, text: string): string
}

export function screenOn(stream: NodeJS.WriteStream): Screen {
  return {
    live: stream.isTTY === true && process.env['TERM'] !== 'dumb',
    get columns() {
      return stream.columns > 0 ? stream.columns : 80 // 0 if the terminal does not report its width
    },
    write: text => void stream.write(text),
    paint: (how, text) => styleText(how, text, { stream }),
  }
}

/** Formats a number with thousands separators: 1234567 as 1,234,567. */
export function grouped(n: number): string {
  return n.toLocaleString('en-US')
}

/** Truncates text to `columns` characters, with an ellipsis if it was cut. */
export function clipped(text: string, columns: number): string {
  return text.length <= columns ? text : columns < 1 ? '' : `${text.slice(0, columns - 1).trimEnd()}…`
}
