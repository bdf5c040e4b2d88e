// Keeps rows where they are while somebody aims at one, with the pointer or the keyboard. Their figures still change.
//
// Invariant: all lists of the page hold still together, as a list that grows would push the one below it.
import { createContext } from 'preact'
import { useContext, useEffect, useRef, useState } from 'preact/hooks'

/** The query that the rows answer. The user has asked for a new one, so its rows do not wait. */
export const AnsweredQuery = createContext<string | undefined>(undefined)

export interface HeldRow<Row> {
  readonly key: string
  readonly row: Row
  /** The latest answer does not have this row. */
  readonly isGone: boolean
}

/** A touch leaves `:hover` on an element until the next touch, so it counts only where there is a pointer. */
const isAiming = (): boolean =>
  document.querySelector('[data-rows] :focus-visible') !== null ||
  (!matchMedia('(pointer: coarse)').matches && document.querySelector('[data-rows]:hover') !== null)

/**
 * Returns the rows to draw, and how many new ones wait. A new value of `choice`, such as the order that the user has
 * chosen, lets the rows move at once. The element around the rows needs the attribute `data-rows`.
 */
export function useHeldRows<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string,
  choice = '',
): { rows: readonly HeldRow<Row>[]; waiting: number } {
  const order = `${useContext(AnsweredQuery)} ${choice}`
  const drawn = useRef<{ rows: readonly HeldRow<Row>[]; order: string }>(undefined)
  const latest = new Map(rows.map(row => [keyOf(row), row]))
  const held =
    drawn.current !== undefined && drawn.current.order === order && isAiming() ? drawn.current.rows : undefined
  const next =
    held?.map(({ key, row }) => ({ key, row: latest.get(key) ?? row, isGone: !latest.has(key) })) ??
    Array.from(latest, ([key, row]) => ({ key, row, isGone: false }))
  drawn.current = { rows: next, order }
  useRedrawOnRelease(held !== undefined)
  return { rows: next, waiting: latest.size - next.filter(({ isGone }) => !isGone).length }
}

function useRedrawOnRelease(isHeld: boolean): void {
  const [, redraw] = useState({})
  useEffect(() => {
    if (!isHeld) return undefined
    const listeners = new AbortController()
    const check = (): void => void requestAnimationFrame(() => isAiming() || redraw({}))
    for (const type of ['pointerout', 'focusout']) addEventListener(type, check, { signal: listeners.signal })
    return () => listeners.abort()
  }, [isHeld])
}
