// Writes counts, shares, sizes and times for people. `--json` has the exact values. Pure.
import type { ValueText } from '../inspect/api.ts'

export const count = (value: number): string => Math.round(value).toLocaleString('en-US')
export const rate = (value: number): string => (value > 0 && value < 10 ? value.toFixed(1) : count(value))
export const percent = (share: number): string => `${Math.round(100 * share)}%`
export const megabytes = (bytes: number): string => `${count(bytes / 2 ** 20)} MB`

const UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
  [1, 'ms'],
  [0.001, 'µs'],
] as const

export function duration(ms: number): string {
  const [size, unit] = UNITS.find(([least]) => ms >= least) ?? [1, 'ms']
  const value = Math.max(0, ms) / size
  return `${value < 10 ? Number(value.toFixed(1)) : count(value)} ${unit}`
}
/** Writes a time by its distance from `now`, the time of the view, so that this machine's clock does not matter. */
export const relative = (time: number, now: number): string =>
  time > now ? `in ${duration(time - now)}` : `${duration(now - time)} ago`

const STATE_IS_HIDDEN = 'hidden: the dashboard was started without state: true'
export const valueOf = ({ text, truncated }: ValueText): string =>
  text === null ? STATE_IS_HIDDEN : truncated ? `${text} … (cut)` : text
