// Shows users' text. All of it goes through these components, and only ever becomes text nodes.
//
// Invariant: the text is isolated from its neighbours, so a right-to-left key does not reorder the line around it.
import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { piecesOf, shortened, visible } from '../visible-text.ts'

const MAX_LINE_LENGTH = 300
const MAX_BLOCK_LENGTH = 200_000

const marked = (text: string, keepsLines: boolean): ComponentChildren =>
  piecesOf(text, keepsLines).map(piece => (piece.isEscape ? <span class="escape">{piece.text}</span> : piece.text))

/** A name, a key or a message on one line. Its tooltip has what a narrow column cuts off. */
export function Text({ of, maxLength = MAX_LINE_LENGTH }: { of: string; maxLength?: number }): VNode {
  if (of === '') return <span class="escape">""</span>
  return (
    <bdi class="text" dir="ltr" title={visible(of, 1_000)}>
      {marked(shortened(of, maxLength), false)}
    </bdi>
  )
}

/** State, a reply or a stack trace. It scrolls, so the keyboard must be able to reach it. */
export function TextBlock({ of, label }: { of: string; label: string }): VNode {
  return (
    <pre class="block" tabIndex={0} role="group" aria-label={label}>
      {marked(shortened(of, MAX_BLOCK_LENGTH), true)}
    </pre>
  )
}

/** One line in a table, which opens to the whole text. */
export function Expandable({ whole, children }: { whole: string; children: ComponentChildren }): VNode {
  const [isOpen, setOpen] = useState(false)
  return (
    <details onToggle={event => setOpen(event.currentTarget.open)}>
      <summary>{children}</summary>
      {isOpen && <TextBlock of={whole} label="The whole text" />}
    </details>
  )
}
