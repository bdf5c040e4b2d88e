// Lays out lines, tables and lists of fields for a terminal. Pure.
//
// Invariants:
// - All text passes `escapeControls`, so a key or a log line can neither move the cursor nor fake a line.
// - Colour only repeats what the text says.
// - Only a terminal's width cuts a cell, wraps a line or leaves out a column. A pipe gets everything.
// - An incomplete view never says that there is nothing.
import { styleText } from 'node:util'
import stringWidth from 'string-width'
import { escapeControls } from '../core/actors/keys.ts'
import { NOT_KNOWN } from '../inspect/format.ts'
import { type Cell, cut, type Style, styled, styleOf, textOf, withText, wrap } from './cell.ts'
import { type Column, fit, GAP } from './columns.ts'

export interface Display {
  /** The terminal's width, or Infinity for a pipe. */
  readonly columns: number
  readonly hasColor: boolean
  /** Cuts long lines too, for a screen on which they cannot wrap. */
  readonly cutsLines?: boolean
}

/** Tells users' lines, and the rest of a wrapped line, from the command's own. */
const INDENT = '    '

export class Screen {
  readonly lines: string[] = []
  /** False for a view that is old, or lacks the answer of a node or of the store. */
  readonly isComplete: boolean
  readonly #display: Display

  constructor(display: Display, isComplete = true) {
    this.#display = display
    this.isComplete = isComplete
  }

  /** Writes a line that the terminal itself may wrap, so that a command in it can be copied. */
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
  /** Writes sentences, and wraps them between words. */
  paragraph(cells: readonly Cell[], indent: number = INDENT.length): this {
    const { columns, cutsLines } = this.#display
    if (columns === Infinity || cutsLines === true) return this.line(...cells)
    const escaped = cells.map(cell => withText(cell, escapeControls(textOf(cell))))
    for (const line of wrap(escaped, columns, indent)) this.line(...line)
    return this
  }
  /** Writes the sentence that stands for an empty list. */
  none(sentence: string): this {
    return this.line(this.isComplete ? sentence : styled('yellow', NOT_KNOWN))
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
    for (const line of text.split('\n')) this.line(styled(style, INDENT + line))
    return this
  }
  /** Writes names and values in two columns, without those whose value is null. */
  fields(fields: Readonly<Record<string, Cell | null>>): this {
    const given = Object.entries(fields).filter((field): field is [string, Cell] => field[1] !== null)
    const width = Math.max(...given.map(([name]) => name.length))
    for (const [name, value] of given)
      this.paragraph([styled('dim', name.padEnd(width)), GAP, value], width + GAP.length)
    return this
  }
  /** Writes a table, or the sentence `none` if there are no rows. A column that is empty in all rows is left out. */
  table<Row>(rows: readonly Row[], allColumns: readonly Column<Row>[], none = 'None.'): this {
    if (rows.length === 0) return this.none(none)
    const columns = allColumns.filter(({ cell }) => rows.some(row => textOf(cell(row)) !== ''))
    const needed = (column: Column<Row>): number =>
      Math.max(column.title.length, ...rows.map(row => stringWidth(shownText(column.cell(row)))))
    const widths = fit(new Map(columns.map(column => [column, needed(column)])), this.#display.columns)
    const others = columns.filter(column => !widths.has(column))
    this.#row(widths, ({ title }) => styled('dim', title.toUpperCase()))
    for (const row of rows) {
      this.#row(widths, ({ cell }) => cell(row))
      for (const { title, cell, kind } of others)
        if (kind === 'note' && textOf(cell(row)) !== '')
          this.paragraph([INDENT, styled('dim', `${title}: `), cell(row)])
    }
    const leftOut = others.filter(({ kind }) => kind !== 'note').map(({ title }) => title.toUpperCase())
    if (leftOut.length > 0 && this.#display.cutsLines !== true)
      this.paragraph([styled('dim', `No room for ${leftOut.join(', ')}. To see all, add \`| cat\`.`)], 0)
    return this
  }
  /** Writes a table as a section of its own, or nothing if there are no rows. */
  tableIfAny<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): this {
    return rows.length === 0 ? this : this.gap().table(rows, columns)
  }

  #row<Row>(widths: ReadonlyMap<Column<Row>, number>, cellOf: (column: Column<Row>) => Cell): void {
    const parts = Array.from(widths, ([column, width]) => {
      const cell = cellOf(column)
      const text = this.#display.columns === Infinity ? shownText(cell) : cut(shownText(cell), width)
      const padding = ' '.repeat(Math.max(0, width - stringWidth(text)))
      return column.kind === 'figure' ? padding + this.#paint(cell, text) : this.#paint(cell, text) + padding
    })
    this.lines.push(parts.join(GAP).trimEnd())
  }
  #paint(cell: Cell, text: string): string {
    const style = this.#display.hasColor ? styleOf(cell) : undefined
    return style === undefined || text === '' ? text : styleText(style, text, { validateStream: false })
  }
}

/** Padding would hide a cell's last space. */
const shownText = (cell: Cell): string => escapeControls(textOf(cell)).replace(/ $/, String.raw`\u{20}`)
