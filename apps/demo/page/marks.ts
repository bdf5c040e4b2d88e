// The mark of each node, which stands for it everywhere on the page.
//
// Invariant: a mark has a shape as well as a colour, so nobody needs colour vision to tell nodes apart.
import { html, svg } from './dom.ts'

/** A circle, a square, a triangle and a diamond, of about the same area around the origin. */
const SHAPES = [
  'M-1 0a1 1 0 1 0 2 0a1 1 0 1 0-2 0z',
  'M-.88-.88h1.76v1.76h-1.76z',
  'M0-1.3L1.25.85h-2.5z',
  'M0-1.25L1.25 0L0 1.25L-1.25 0z',
]
/** The number of colours in page.css. */
const COLOURS = 4

const indexOf = (node: string): number => Number(node.slice(node.lastIndexOf('-') + 1)) - 1

export const shapeOf = (node: string): string => SHAPES[indexOf(node) % SHAPES.length]!

/** The node's colour, as the name of a CSS variable. Beyond four nodes, shapes and colours pair up differently. */
export function colourOf(node: string): string {
  const index = indexOf(node)
  return `--node-${((index + Math.floor(index / SHAPES.length)) % COLOURS) + 1}`
}

/** Gives a path the mark of a node. */
export function paint(path: SVGElement, node: string): void {
  path.setAttribute('d', shapeOf(node))
  path.style.setProperty('--node', `var(${colourOf(node)})`)
  path.dataset['node'] = node
}

/** Returns the node's mark, followed by its name or another text. */
export function tagOf(node: string, text = node): HTMLElement {
  const path = svg('path', {})
  paint(path, node)
  return html('span.tag', svg('svg', { viewBox: '-1.4 -1.4 2.8 2.8', 'aria-hidden': 'true' }, path), text)
}
