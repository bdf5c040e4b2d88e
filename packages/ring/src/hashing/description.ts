// Describes a ring as text: its settings, and each node's share of the keys beside the share that its weight calls for.
//
// Invariant: a share is exact if the strategy keeps a table. Otherwise it is sampled over 16,384 keys and marked with
// ~.
import type { RingNode } from './node.ts'
import type { Placement, Settings } from './strategies/placement.ts'
import { samples } from './plan.ts'

/** Returns the share of all keys that each node owns, 0 to 1, by node index. */
function sharesOf(placement: Placement, nodes: number): number[] {
  const shares = Array.from({ length: nodes }, () => 0)
  const { spans } = placement
  if (spans === undefined) {
    let counted = 0
    for (const key of samples()) {
      shares[placement.owner(key)]!++
      counted++
    }
    return shares.map(count => count / counted)
  }
  for (let span = 0, first = 0; span < spans.count; span++) {
    const end = spans.lastOf(span) + 1
    shares[spans.ownerOf(span)]! += (end - first) / spans.size
    first = end
  }
  return shares
}

export function describeRing(nodes: readonly RingNode[], settings: Settings, placement: Placement): string {
  const { strategy, hash, virtualNodes, tableSize } = settings
  const more = [
    `hash ${hash}`,
    ...(virtualNodes === undefined ? [] : [`${virtualNodes} virtual nodes for a weight of 1`]),
    ...(tableSize === undefined ? [] : [`a table of ${tableSize} places`]),
    `${Math.ceil(placement.bytes / 1024)} KiB`,
  ]
  const about = placement.spans === undefined ? '~' : ''
  const shares = sharesOf(placement, nodes.length)
  const total = nodes.reduce((sum, { weight }) => sum + weight, 0)
  const rows = nodes.map(({ id, weight, zone }, node) => [
    id,
    ...(nodes.some(other => other.zone !== undefined) ? [zone ?? '-'] : []),
    `weight ${weight}`,
    `${about}${percent(shares[node]!)} of ${percent(weight / total)}`,
  ])
  return [`${strategy} of ${nodes.length} nodes: ${more.join(', ')}`, ...alignColumns(rows)].join('\n')
}

const percent = (share: number): string => `${(share * 100).toFixed(1)} %`

/** Formats rows as lines, padding each column to its widest entry. */
function alignColumns(rows: readonly (readonly string[])[]): string[] {
  const widths = rows[0]!.map((_, column) => rows.reduce((max, row) => Math.max(max, row[column]!.length), 0))
  return rows.map(row => `  ${row.map((text, column) => text.padEnd(widths[column]!)).join('  ')}`.trimEnd())
}
