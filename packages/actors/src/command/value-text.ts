// Writes a value of the user's program, and says so if it is hidden or cut. Pure.
import type { ValueText } from '../inspect/api.ts'

const STATE_IS_HIDDEN = 'hidden: the dashboard was started without state: true'
export const valueOf = ({ text, truncated }: ValueText): string =>
  text === null ? STATE_IS_HIDDEN : truncated ? `${text} … (cut)` : text
