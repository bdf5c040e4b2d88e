// What `pnpm demo cap` has seen: each call with its answer, as lines to read and as a picture; and whether what each
// hosting promises was so.
//
// Invariants: a call takes its place from when it was asked until it was answered, or refused; so a node whose calls
// all wait and fail is refused all that time. What was answered must be there in the end.

export type Hosting = 'consistent' | 'available'
export const HOSTINGS: readonly Hosting[] = ['consistent', 'available']
export interface Called {
  readonly node: string
  readonly hosting: Hosting
  /** When it was asked, and answered or refused, in ms since the beginning. */
  readonly at: number
  readonly until: number
  readonly id: string
  /** Undefined: it was answered; else the code of the error. */
  readonly refused: string | undefined
}
export interface Seen {
  readonly nodes: readonly string[]
  readonly calls: readonly Called[]
  /** Who was cut off, and when, in ms. */
  readonly cut: { readonly node: string; readonly from: number; readonly to: number }
  /** By hosting and node: what it shows in the end. */
  readonly shown: Readonly<Record<Hosting, Readonly<Record<string, readonly string[]>>>>
}

type Outcome = 'answered' | 'refused'
/** A stretch of time in which all calls of a node came to the same. */
interface Stretch {
  readonly outcome: Outcome
  readonly from: number
  until: number
}
/** ms between two calls that belong together: where there is more, nobody has called. */
const PAUSE = 1_000

function stretches({ calls }: Seen, hosting: Hosting, node: string): Stretch[] {
  const all: Stretch[] = []
  const own = calls.filter(call => call.hosting === hosting && call.node === node).toSorted((a, b) => a.at - b.at)
  for (const { at, until, refused } of own) {
    const outcome = refused === undefined ? 'answered' : 'refused'
    const last = all.at(-1)
    if (last !== undefined && at - last.until < PAUSE) {
      last.until = last.outcome === outcome ? Math.max(last.until, until) : at
      if (last.outcome === outcome) continue
    }
    all.push({ outcome, from: at, until })
  }
  return all
}
const endOf = ({ calls }: Seen): number => Math.max(1, ...calls.map(({ until }) => until))

/** Signs in a line. */
const COLUMNS = 64
const signs = { answered: '·', refused: 'x' } as const

export function inLines(seen: Seen): string {
  const { cut, nodes, calls } = seen
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1)
  const column = endOf(seen) / COLUMNS
  const line = (hosting: Hosting, node: string): string => {
    const all = stretches(seen, hosting, node)
    const signAt = (at: number): string => {
      const there = all.filter(({ from, until }) => from < at + column && until > at)
      return there.length === 0 ? ' ' : signs[there.find(({ outcome }) => outcome === 'refused')?.outcome ?? 'answered']
    }
    return Array.from({ length: COLUMNS }, (_, n) => signAt(n * column)).join('')
  }
  const rows = HOSTINGS.flatMap(hosting => [
    ...nodes.map((node, at) => `${(at === 0 ? hosting : '').padEnd(11)} ${node} ${line(hosting, node).trimEnd()}`),
    `${''.padEnd(13)} ${summary(calls.filter(call => call.hosting === hosting))}`,
    '',
  ])
  const head = `Node ${cut.node} is cut off from ${seconds(cut.from)} s to ${seconds(cut.to)} s. · answered, x refused, ${seconds(column)} s each`
  return [head, '', ...rows].join('\n')
}
function summary(calls: readonly Called[]): string {
  const codes = new Map<string, number>()
  for (const { refused } of calls) if (refused !== undefined) codes.set(refused, (codes.get(refused) ?? 0) + 1)
  const refused = [...codes].map(([code, count]) => `${count} refused (${code})`)
  return [`${calls.filter(call => call.refused === undefined).length} answered`, ...refused].join(', ')
}

/** What is not as it was promised. */
export function wrongIn({ calls, shown, cut }: Seen): string[] {
  const wrong: string[] = []
  for (const hosting of HOSTINGS) {
    const all = Object.values(shown[hosting]).map(ids => new Set(ids))
    const answered = calls.filter(call => call.hosting === hosting && call.refused === undefined)
    const lost = answered.filter(({ id }) => all.some(ids => !ids.has(id)))
    if (lost.length > 0) wrong.push(`${hosting}: ${lost.length} calls were answered, and are lost`)
    if (new Set(all.map(ids => ids.size)).size > 1) wrong.push(`${hosting}: nodes show different things`)
  }
  const during = calls.filter(({ node, until }) => node === cut.node && until > cut.from && until < cut.to)
  if (calls.some(({ hosting, refused }) => hosting === 'available' && refused !== undefined))
    wrong.push('available: some calls were refused')
  if (!during.some(({ hosting }) => hosting === 'available'))
    wrong.push('available: nothing was answered on the smaller side')
  const consistent = during.filter(({ hosting }) => hosting === 'consistent')
  if (!consistent.some(({ refused }) => refused === 'no-quorum'))
    wrong.push('consistent: the smaller side did not refuse by name')
  return wrong
}

// ── the picture ──────────────────────────────────────────────────────────────────────────────────────────────────

/** Few units, so that the text is still large on a phone; and px on a wide page. */
const [WIDTH, SHOWN] = [460, 560]
const [LEFT, RIGHT] = [26, 8]
/** Heights, from one top to the next. */
const [HEAD, TITLE, ROW, GROUP] = [30, 26, 22, 20]
const BAR = 16
const TITLES: Readonly<Record<Hosting, string>> = {
  consistent: 'replicated(…): consistent',
  available: 'available(…): available',
}
const STYLE = `
  text { font: 15px system-ui, sans-serif; fill: #1f2328 }
  .title { font-weight: 600 }
  .less { fill: #59636e; font-size: 14px }
  .page { fill: #ffffff } .cut { fill: #e6eaef }
  .answered { fill: #2da44e } .refused { fill: #cf222e }
  @media (prefers-color-scheme: dark) {
    text { fill: #f0f6fc } .less { fill: #9198a1 }
    .page { fill: #0d1117 } .cut { fill: #2a313c }
    .answered { fill: #2ea043 } .refused { fill: #f85149 }
  }`

export function picture(seen: Seen): string {
  const { nodes, cut } = seen
  const end = endOf(seen)
  const x = (ms: number): number => Math.round(LEFT + (ms / end) * (WIDTH - LEFT - RIGHT))
  const group = TITLE + nodes.length * ROW + GROUP
  const bottom = HEAD + HOSTINGS.length * group
  const rows = HOSTINGS.flatMap((hosting, at) => {
    const top = HEAD + at * group
    return [
      `<text class="title" x="4" y="${top + 15}">${TITLES[hosting]}</text>`,
      ...nodes.flatMap((node, row) => {
        const y = top + TITLE + row * ROW
        const all = stretches(seen, hosting, node)
        return [
          `<text x="4" y="${y + 13}">${node}</text>`,
          ...bars(all, x, y),
          ...(node === cut.node ? pause(all, cut, x, y) : []),
        ]
      }),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${bottom + 44}" width="${SHOWN}" role="img">`,
    `<title>Calls to a consistent and an available actor while node ${cut.node} is cut off</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="page" width="100%" height="100%"/>`,
    `<rect class="cut" x="${x(cut.from)}" y="4" width="${x(cut.to) - x(cut.from)}" height="${bottom - GROUP}"/>`,
    `<text x="${(x(cut.from) + x(cut.to)) / 2}" y="20" text-anchor="middle">${cut.node} is cut off</text>`,
    ...rows,
    ...ticks(end, x, bottom - GROUP + 18),
    ...legend(bottom + 30),
    '</svg>',
    '',
  ].join('\n')
}
/** What is refused is thinner, too, for those who do not see the colours. */
function bars(all: readonly Stretch[], x: (ms: number) => number, y: number): string[] {
  return all.map(({ outcome, from, until }) => {
    const thin = outcome === 'refused' ? 4 : 0
    const width = Math.max(1, x(until) - x(from))
    return `<rect class="${outcome}" x="${x(from)}" y="${y + thin}" width="${width}" height="${BAR - 2 * thin}"/>`
  })
}
/** Says why nobody calls on a node that the others had declared down. */
function pause(all: readonly Stretch[], { to }: Seen['cut'], x: (ms: number) => number, y: number): string[] {
  const before = all.findLast(({ from }) => from < to)
  const next = all.find(({ from }) => from > to)
  if (before === undefined || next === undefined || x(next.from) - x(before.until) < 90) return []
  const middle = (x(next.from) + x(before.until)) / 2
  return [`<text class="less" x="${middle}" y="${y + 13}" text-anchor="middle">starts again</text>`]
}
function ticks(end: number, x: (ms: number) => number, y: number): string[] {
  const step = [1, 2, 5, 10, 20].find(seconds => end / seconds < 7_000) ?? 60
  return Array.from({ length: Math.floor(end / step / 1_000) + 1 }, (_, n) => {
    const anchor = n === 0 ? 'start' : 'middle'
    return `<text class="less" x="${x(n * step * 1_000)}" y="${y}" text-anchor="${anchor}">${n * step} s</text>`
  })
}
function legend(y: number): string[] {
  return [
    `<rect class="answered" x="${LEFT}" y="${y - 12}" width="20" height="${BAR}"/>`,
    `<text x="${LEFT + 28}" y="${y}">answered</text>`,
    `<rect class="refused" x="${LEFT + 116}" y="${y - 8}" width="20" height="${BAR - 8}"/>`,
    `<text x="${LEFT + 144}" y="${y}">refused</text>`,
  ]
}
