// A piece of text with a style, and how it is fitted into the columns of a terminal. Pure.
//
// Invariant: widths are those on the screen, where an emoji or a Chinese character takes two columns.
import stringWidth from 'string-width'

export type Style = 'bold' | 'dim' | 'red' | 'yellow' | 'green'
export type Cell = string | { readonly text: string; readonly style: Style | undefined }
export const styled = (style: Style | undefined, text: string): Cell => ({ text, style })

export const textOf = (cell: Cell): string => (typeof cell === 'string' ? cell : cell.text)
export const styleOf = (cell: Cell): Style | undefined => (typeof cell === 'string' ? undefined : cell.style)
export const withText = (cell: Cell, text: string): Cell => styled(styleOf(cell), text)

/** Cuts a text between two characters, and marks the cut. */
export function cut(text: string, width: number): string {
  if (stringWidth(text) <= width) return text
  let [kept, used] = ['', 1]
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    used += stringWidth(segment)
    if (used > width) break
    kept += segment
  }
  return `${kept}…`
}

/** Breaks cells into lines at their spaces. A word that is longer than a line stays whole, as it may be a link. */
export function wrap(cells: readonly Cell[], width: number, indent: number): Cell[][] {
  const lines: Cell[][] = [[]]
  let used = 0
  for (const cell of cells)
    for (const word of textOf(cell).match(/[^ ]+ *| +/g) ?? []) {
      const needed = stringWidth(word.trimEnd())
      if (needed > 0 && used > indent && used + needed > width) {
        const last = lines.at(-1)!.pop()!
        lines.at(-1)!.push(withText(last, textOf(last).trimEnd())) // a space behind a full line would wrap by itself
        lines.push([' '.repeat(indent)])
        used = indent
      }
      lines.at(-1)!.push(withText(cell, word))
      used += stringWidth(word)
    }
  return lines
}
