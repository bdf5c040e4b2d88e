// The jobs of a worker pool with text: each counts the words of a page, and returns an object with a key for each word.
export interface Page {
  readonly id: number
  readonly text: string
}
export interface WordCounts {
  readonly id: number
  readonly counts: Record<string, number>
}

const VOCABULARY_SIZE = 5_000
const PAGE_LENGTH = 4_000
/** As in a real language, few words are common and most are rare. */
const TEXT = Array.from({ length: 30_000 }, (_, at) => {
  const rank = Math.floor(VOCABULARY_SIZE ** ((at * Math.SQRT2) % 1))
  return `w${(rank * 7_919).toString(36)}`
}).join(' ')

export function pageOf(id: number): Page {
  const start = (id * 7_919) % (TEXT.length - PAGE_LENGTH)
  return { id, text: TEXT.slice(TEXT.indexOf('w', start), start + PAGE_LENGTH) }
}

export function countWords({ id, text }: Page): WordCounts {
  const counts: Record<string, number> = {}
  for (const word of text.toLowerCase().split(/\s+/)) counts[word] = (counts[word] ?? 0) + 1
  return { id, counts }
}

/** Returns the number of words that occur only once in a page. */
export function scoreOf({ counts }: WordCounts): number {
  return Object.values(counts).filter(count => count === 1).length
}
