// Says that a list is empty, or that the subject of a view does not exist.
//
// Invariant: the page claims that only if all have answered. Otherwise it says who has not.
import { type ComponentChildren, createContext, type VNode } from 'preact'
import { useContext } from 'preact/hooks'
import { NOT_KNOWN } from '../format.ts'
import { describeUnanswered, type Unanswered } from '../inspector.ts'
import { Status } from './status.tsx'
import { Text } from './text.tsx'

/** The nodes and threads that the surrounding answer lacks. */
export const Lacking = createContext<readonly Unanswered[]>([])

/** Surrounds the lists of one actor or lock. They come from one thread, so other threads cannot add to them. */
export const Whole = ({ children }: { children: ComponentChildren }): VNode => (
  <Lacking.Provider value={[]}>{children}</Lacking.Provider>
)

export function None({ children }: { children: ComponentChildren }): VNode {
  const lacking = useContext(Lacking)
  if (lacking.length === 0) return <p class="empty">{children}</p>
  return (
    <p class="empty">
      <Status tone="warning">{NOT_KNOWN}</Status>
      <br />
      <Text of={lacking.map(describeUnanswered).join('; ')} />
    </p>
  )
}
