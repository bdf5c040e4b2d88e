// Lays out lines, tables and lists of fields for a terminal. Pure.
//
// Invariants:
// - All text passes `escapeControls`, so a key or a log line can neither move the cursor nor fake a line.
// - Colour only repeats what the text says.
// - Only a terminal's width cuts a cell. A pipe gets whole cells.
// - An incomplete view never says that there is nothing.
import { styleText } from 'node:util'
import stringWidth from 'string-width'
import { escapeControls } from '../core/actors/keys.ts'
import { NOT_KNOWN } from '../inspect/format.ts'

export type Style = 'bold' | 'dim' | 'red' | 'yellow' | 'green'
export type Cell = string | { readonly text: string; readonly style: Style | undefined }
export const styled = (style: Style | undefined, text: string): Cell => ({ text, style })

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => Cell
  /** Figures are aligned on the right, and never cut. */
  readonly isFigure?: boolean
}
export const textColumn = <Row>(title: string, cell: (row: Row) => Cell): Column<Row> => ({ title, cell })
export const figureColumn = <Row>(title: string, cell: (row: Row) => Cell): Column<Row> => ({
  title,
  cell,
  isFigure: true,
})

export interface Display {
  /** The terminal's width, or Infinity for a pipe. */
  readonly columns: number
  readonly hasColor: boolean
  /** Cuts long lines too, for a screen on which they cannot wrap. */
  readonly cutsLines?: boolean
}

const GAP = '  '
/** A column is not cut below this width. If the table is still too wide, the terminal wraps it. */
const MIN_CUT_WIDTH = 12
/** In a pipe, a longer cell shifts its own row, instead of widening all others. */
const MAX_PADDED_WIDTH = 60

export class Screen {
  readonly lines: string[] = []
  readonly #display: Display
  readonly #isComplete: boolean

  /** `isComplete` is false for a view that lacks the answer of a node, or of the store. */
  constructor(display: Display, isComplete = true) {
    this.#display = display
    this.#isComplete = isComplete
  }

  line(...cells: Cell[]): this {
    let room = this.#display.cutsLines === true ? this.#display.columns : Infinity
    const parts = cells.map(cell => {
      const text = room > 0 ? cut(escapeControls(textOf(cell)), room) : ''
      room -= stringWidth(text)
      return this.#paint(cell, text)
    })
    this.lines.push(parts.join('').trimEnd())
    return this
  }
  /** Writes the sentence that stands for an empty list. */
  none(sentence: string): this {
    return this.line(this.#isComplete ? sentence : styled('yellow', NOT_KNOWN))
  }
  /** Starts a section. An empty line parts it from the one before. */
  heading(title: string): this {
    return this.gap().line(styled('bold', title))
  }
  gap(): this {
    if (this.lines.length > 0 && this.lines.at(-1) !== '') this.lines.push('')
    return this
  }
  /** Writes text that has line breaks, such as a state or a stack. Its indent tells it from the command's own lines. */
  block(text: string, style?: Style): this {
    for (const line of text.split('\n')) this.line(styled(style, `    ${line}`))
    return this
  }
  /** Writes names and values in two columns, without those whose value is null. */
  fields(fields: Readonly<Record<string, Cell | null>>): this {
    const given = Object.entries(fields).filter((field): field is [string, Cell] => field[1] !== null)
    const width = Math.max(...given.map(([name]) => name.length))
    for (const [name, value] of given) this.line(styled('dim', name.padEnd(width)), GAP, value)
    return this
  }
  /** Writes a table, or the sentence `none` if there are no rows. A column that is empty in all rows is left out. */
  table<Row>(rows: readonly Row[], allColumns: readonly Column<Row>[], none = 'None.'): this {
    if (rows.length === 0) return this.none(none)
    const columns = allColumns.filter(({ cell }) => rows.some(row => textOf(cell(row)) !== ''))
    const cells = [
      columns.map(({ title }) => styled('dim', title.toUpperCase())),
      ...rows.map(row => columns.map(({ cell }) => cell(row))),
    ]
    const texts = cells.map(row => row.map(cell => escapeControls(textOf(cell)).replace(/ $/, String.raw`\u{20}`)))
    const isPipe = this.#display.columns === Infinity
    const widths = this.#fit(
      columns.map((_, at) => Math.max(...texts.map(row => stringWidth(row[at]!)))),
      columns,
    )
    for (const [index, row] of texts.entries()) {
      const parts = row.map((whole, at) => {
        const text = isPipe ? whole : cut(whole, widths[at]!)
        const padding = ' '.repeat(Math.max(0, widths[at]! - stringWidth(text)))
        const painted = this.#paint(cells[index]![at]!, text)
        return columns[at]!.isFigure === true ? padding + painted : painted + padding
      })
      this.lines.push(parts.join(GAP).trimEnd())
    }
    return this
  }

  /** Narrows the widest text columns until the table fits the terminal. */
  #fit(widths: readonly number[], columns: readonly Column<never>[]): number[] {
    const room = this.#display.columns - GAP.length * (widths.length - 1)
    const capped = (cap: number): number[] =>
      widths.map((width, at) => (columns[at]!.isFigure === true ? width : Math.min(width, cap)))
    let cap = Math.min(Math.max(...widths), room === Infinity ? MAX_PADDED_WIDTH : this.#display.columns)
    while (cap > MIN_CUT_WIDTH && capped(cap).reduce((sum, width) => sum + width) > room) cap--
    return capped(cap)
  }
  #paint(cell: Cell, text: string): string {
    if (typeof cell === 'string' || cell.style === undefined || !this.#display.hasColor) return text
    return styleText(cell.style, text, { validateStream: false })
  }
}

const textOf = (cell: Cell): string => (typeof cell === 'string' ? cell : cell.text)

function cut(text: string, width: number): string {
  if (stringWidth(text) <= width) return text
  let [kept, used] = ['', 1]
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    used += stringWidth(segment)
    if (used > width) break
    kept += segment
  }
  return `${kept}…`
}
