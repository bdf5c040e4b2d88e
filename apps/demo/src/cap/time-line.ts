// Renders the calls that `pnpm demo cap` recorded, as text and as SVG, and checks the guarantees of both hostings.
//
// Invariants:
// - A call spans the time from its start to its answer or refusal. So a node whose calls all wait and then fail is
//   shown as refusing for that whole time.
// - Every answered call must be in the final state.

export type Hosting = 'consistent' | 'available'
export const HOSTINGS: readonly Hosting[] = ['consistent', 'available']
export interface RecordedCall {
  readonly node: string
  readonly hosting: Hosting
  /** When the call started, in ms since the start of the run. `until` is when it was answered or refused. */
  readonly at: number
  readonly until: number
  readonly id: string
  /** The error code if the call was refused; undefined if it was answered. */
  readonly refused: string | undefined
}
export interface Recording {
  readonly nodes: readonly string[]
  readonly calls: readonly RecordedCall[]
  /** The isolated node, and the start and end of the partition in ms. */
  readonly cut: { readonly node: string; readonly from: number; readonly to: number }
  /** The ids of the calls that each node's final state contains, by hosting (consistent or available) and node. */
  readonly shown: Readonly<Record<Hosting, Readonly<Record<string, readonly string[]>>>>
}

type CallOutcome = 'answered' | 'refused'
/** A period in which all calls of a node had the same outcome. */
interface Stretch {
  readonly outcome: CallOutcome
  readonly from: number
  until: number
}
/** If two calls are further apart than this, the time line shows a gap between them. */
const MAX_GAP_MS = 1_000

function stretches({ calls }: Recording, hosting: Hosting, node: string): Stretch[] {
  const all: Stretch[] = []
  const nodeCalls = calls.filter(call => call.hosting === hosting && call.node === node).toSorted((a, b) => a.at - b.at)
  for (const { at, until, refused } of nodeCalls) {
    const outcome = refused === undefined ? 'answered' : 'refused'
    const last = all.at(-1)
    if (last !== undefined && at - last.until < MAX_GAP_MS) {
      last.until = last.outcome === outcome ? Math.max(last.until, until) : at
      if (last.outcome === outcome) continue
    }
    all.push({ outcome, from: at, until })
  }
  return all
}
const endOf = ({ calls }: Recording): number => Math.max(1, ...calls.map(({ until }) => until))

/** The number of characters in a text time line. */
const COLUMNS = 64
const signs = { answered: '·', refused: 'x' } as const

export function renderText(recording: Recording): string {
  const { cut, nodes, calls } = recording
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1)
  const column = endOf(recording) / COLUMNS
  const line = (hosting: Hosting, node: string): string => {
    const all = stretches(recording, hosting, node)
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
function summary(calls: readonly RecordedCall[]): string {
  const codes = new Map<string, number>()
  for (const { refused } of calls) if (refused !== undefined) codes.set(refused, (codes.get(refused) ?? 0) + 1)
  const refused = [...codes].map(([code, count]) => `${count} refused (${code})`)
  return [`${calls.filter(call => call.refused === undefined).length} answered`, ...refused].join(', ')
}

/** Returns a description of each violated guarantee. */
export function findViolations({ calls, shown, cut }: Recording): string[] {
  const violations: string[] = []
  for (const hosting of HOSTINGS) {
    const all = Object.values(shown[hosting]).map(ids => new Set(ids))
    const answered = calls.filter(call => call.hosting === hosting && call.refused === undefined)
    const lost = answered.filter(({ id }) => all.some(ids => !ids.has(id)))
    if (lost.length > 0) violations.push(`${hosting}: ${lost.length} calls were answered, and are lost`)
    if (new Set(all.map(ids => ids.size)).size > 1) violations.push(`${hosting}: nodes show different things`)
  }
  const during = calls.filter(({ node, until }) => node === cut.node && until > cut.from && until < cut.to)
  if (calls.some(({ hosting, refused }) => hosting === 'available' && refused !== undefined))
    violations.push('available: some calls were refused')
  if (!during.some(({ hosting }) => hosting === 'available'))
    violations.push('available: nothing was answered on the smaller side')
  const consistent = during.filter(({ hosting }) => hosting === 'consistent')
  if (!consistent.some(({ refused }) => refused === 'no-quorum'))
    violations.push('consistent: the smaller side did not refuse by name')
  return violations
}

// ── the picture ──────────────────────────────────────────────────────────────────────────────────────────────────

/** The width of the picture in SVG units. It is small, so that the text stays legible on a phone. */
const WIDTH = 460
/** The width at which a wide page displays the picture. */
const DISPLAY_WIDTH_PX = 560
/** The space left of the bars, for the node names. */
const LEFT_MARGIN = 26
/** The space right of the bars. */
const RIGHT_MARGIN = 8
/** The height of the picture's heading, in SVG units. */
const HEADING_HEIGHT = 30
/** The height of the title above the rows of one hosting (consistent or available), in SVG units. */
const TITLE_HEIGHT = 26
/** The height of one node's row. */
const ROW_HEIGHT = 22
/** The space below the rows of one hosting (consistent or available), in SVG units. */
const GROUP_GAP = 20
const BAR_HEIGHT = 16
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

export function renderSvg(recording: Recording): string {
  const { nodes, cut } = recording
  const end = endOf(recording)
  const x = (ms: number): number => Math.round(LEFT_MARGIN + (ms / end) * (WIDTH - LEFT_MARGIN - RIGHT_MARGIN))
  const group = TITLE_HEIGHT + nodes.length * ROW_HEIGHT + GROUP_GAP
  const bottom = HEADING_HEIGHT + HOSTINGS.length * group
  const rows = HOSTINGS.flatMap((hosting, at) => {
    const top = HEADING_HEIGHT + at * group
    return [
      `<text class="title" x="4" y="${top + 15}">${TITLES[hosting]}</text>`,
      ...nodes.flatMap((node, row) => {
        const y = top + TITLE_HEIGHT + row * ROW_HEIGHT
        const all = stretches(recording, hosting, node)
        return [
          `<text x="4" y="${y + 13}">${node}</text>`,
          ...bars(all, x, y),
          ...(node === cut.node ? pause(all, cut, x, y) : []),
        ]
      }),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${bottom + 44}" width="${DISPLAY_WIDTH_PX}" role="img">`,
    `<title>Calls to a consistent and an available actor while node ${cut.node} is cut off</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="page" width="100%" height="100%"/>`,
    `<rect class="cut" x="${x(cut.from)}" y="4" width="${x(cut.to) - x(cut.from)}" height="${bottom - GROUP_GAP}"/>`,
    `<text x="${(x(cut.from) + x(cut.to)) / 2}" y="20" text-anchor="middle">${cut.node} is cut off</text>`,
    ...rows,
    ...ticks(end, x, bottom - GROUP_GAP + 18),
    ...legend(bottom + 30),
    '</svg>',
    '',
  ].join('\n')
}
/** Draws the bars of one node. Refused periods are also thinner, for readers who cannot distinguish the colours. */
function bars(all: readonly Stretch[], x: (ms: number) => number, y: number): string[] {
  return all.map(({ outcome, from, until }) => {
    const thin = outcome === 'refused' ? 4 : 0
    const width = Math.max(1, x(until) - x(from))
    return `<rect class="${outcome}" x="${x(from)}" y="${y + thin}" width="${width}" height="${BAR_HEIGHT - 2 * thin}"/>`
  })
}
/** Labels the gap in which a node that was declared down restarts, and so makes no calls. */
function pause(all: readonly Stretch[], { to }: Recording['cut'], x: (ms: number) => number, y: number): string[] {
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
    `<rect class="answered" x="${LEFT_MARGIN}" y="${y - 12}" width="20" height="${BAR_HEIGHT}"/>`,
    `<text x="${LEFT_MARGIN + 28}" y="${y}">answered</text>`,
    `<rect class="refused" x="${LEFT_MARGIN + 116}" y="${y - 8}" width="20" height="${BAR_HEIGHT - 8}"/>`,
    `<text x="${LEFT_MARGIN + 144}" y="${y}">refused</text>`,
  ]
}
