// Shows a value of the user's program: state, an input, a reply.
//
// Invariant: the page says so if a value is hidden or cut, and which option decides that.
import type { VNode } from 'preact'
import { useCluster } from '../cluster.ts'
import { count } from '../format.ts'
import type { ValueText } from '../inspector.ts'
import { Expandable, Text, TextBlock } from './text.tsx'

export function Value({ of, label }: { of: ValueText; label: string }): VNode {
  const { allowsState, maxStateChars } = useCluster().about
  if (of.text === null && allowsState) return <p class="empty">The node did not give this value.</p>
  if (of.text === null) {
    return (
      <p class="empty">
        Hidden. To show values, start the dashboard with <code>{'{ state: true }'}</code>.
      </p>
    )
  }
  return (
    <>
      <TextBlock of={of.text} label={label} />
      {of.truncated && (
        <p class="note">
          Cut at {count(maxStateChars)} characters, as <code>maxStateChars</code> says.
        </p>
      )}
    </>
  )
}

/** This many characters fit into any cell. */
const MAX_SHORT_LENGTH = 14

/** For a cell of a table. */
export function ShortValue({ of }: { of: ValueText | null }): VNode {
  if (of === null || of.text === null) return <span class="faint">{of === null ? '–' : 'hidden'}</span>
  const line = (
    <code>
      <Text of={of.text.replaceAll(/\n\s*/g, ' ')} />
    </code>
  )
  return of.text.length <= MAX_SHORT_LENGTH ? (
    line
  ) : (
    <Expandable whole={of.truncated ? `${of.text}… (cut)` : of.text}>{line}</Expandable>
  )
}
