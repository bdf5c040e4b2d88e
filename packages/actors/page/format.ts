// Writes figures and times. All but the browser's own are the same as in `npx troupe`.
export * from '../src/inspect/format.ts'

/** The time of day in the browser's zone: `14:03:07`. */
export const clock = (time: number): string => new Date(time).toLocaleTimeString('en-GB')

/** `2026-03-01 14:03:07`, in the browser's zone. */
export const dateAndTime = (time: number | null): string =>
  time === null ? '–' : new Date(time).toLocaleString('sv-SE')
