// A chart of the last minutes, drawn by uPlot.
//
// Invariants:
// - Lines differ in their dashes as well as in their colours, and the legend has each line's value as text.
// - A time in which the page did not ask is a gap in the lines.
import type { VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { clock } from '../format.ts'
import { Text } from './text.tsx'

export interface Line<Sample> {
  readonly name: string
  readonly valueOf: (sample: Sample) => number | undefined
}

interface ChartProps<Sample> {
  readonly label: string
  readonly samples: readonly Sample[]
  readonly lines: readonly Line<Sample>[]
  readonly format: (value: number | null | undefined) => string
  readonly formatTick?: (value: number) => string
  /** The top of the scale. By default it follows the values. */
  readonly max?: number
}

/** One for each colour `--series-N` of theme.css. */
const DASHES = [[], [7, 3], [2, 3], [9, 3, 2, 3], [4, 5], [12, 4]]
export const MAX_LINES = DASHES.length
const HEIGHT_PX = 132
const MIN_SPAN_MS = 10_000
const MAX_STEP_MS = 8_000

export const seriesColor = (index: number): string => `var(--series-${index % MAX_LINES})`

export function Chart<Sample extends { at: number }>(props: ChartProps<Sample>): VNode {
  const { label, samples, lines, format } = props
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(undefined)
  const [pointedAt, setPointedAt] = useState<number | null>(null)
  const data = dataOf(samples, lines)
  useLayoutEffect(() => {
    const element = box.current!
    const chart = (plot.current = new uPlot(optionsOf(props, element.clientWidth, setPointedAt), data, element))
    const resizes = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT_PX }))
    resizes.observe(element)
    // styles do not reach a canvas, and a paused page does not draw it again
    const theme = matchMedia('(prefers-color-scheme: dark)')
    const repaint = (): void => chart.redraw(false)
    theme.addEventListener('change', repaint)
    return () => {
      theme.removeEventListener('change', repaint)
      resizes.disconnect()
      chart.destroy()
    }
  }, [lines.length])
  useEffect(() => plot.current!.setData(data), [samples])
  return (
    <figure class="chart">
      <div ref={box} class="plot" style={{ height: `${HEIGHT_PX}px` }} role="img" aria-label={`${label} over time`} />
      <figcaption>
        {lines.map(({ name }, index) => (
          <span key={name}>
            <svg viewBox="0 0 22 4" aria-hidden="true">
              <path
                d="M0 2h22"
                stroke={seriesColor(index)}
                stroke-width="2"
                stroke-dasharray={DASHES[index]!.join(' ')}
              />
            </svg>
            <span>
              <Text of={name} maxLength={24} />:
            </span>
            <b>{format(data[index + 1]![pointedAt ?? data[0].length - 1])}</b>
          </span>
        ))}
      </figcaption>
    </figure>
  )
}

function dataOf<Sample extends { at: number }>(
  samples: readonly Sample[],
  lines: readonly Line<Sample>[],
): uPlot.AlignedData {
  const points = samples.flatMap((sample, index) => {
    const isAfterGap = sample.at - (samples[index - 1] ?? sample).at > MAX_STEP_MS
    return [...(isAfterGap ? [{ at: sample.at - 1, sample: undefined }] : []), { at: sample.at, sample }]
  })
  return [
    points.map(({ at }) => at),
    ...lines.map(line => points.map(({ sample }) => (sample && line.valueOf(sample)) ?? null)),
  ]
}

const spanOf = (first: number, last: number): [number, number] => [Math.min(first, last - MIN_SPAN_MS), last]

function optionsOf<Sample>(
  { lines, format, formatTick = format, max }: ChartProps<Sample>,
  width: number,
  onPoint: (index: number | null) => void,
): uPlot.Options {
  // a function, so that each drawing takes the colours of the current theme
  const color = (name: string) => (): string => getComputedStyle(document.body).getPropertyValue(name)
  const axis = { stroke: color('--faint'), font: '12px Inter, system-ui, sans-serif', ticks: { show: false }, gap: 6 }
  return {
    width,
    height: HEIGHT_PX,
    ms: 1,
    padding: [8, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: {
      x: { range: ({ data: [times] }) => spanOf(times[0] ?? 0, times[times.length - 1] ?? 0) },
      y: { range: (_, __, highest) => [0, max ?? uPlot.rangeNum(0, Math.max(1, highest), 0.1, true)[1]] },
    },
    axes: [
      { ...axis, size: 26, gap: 10, space: 84, grid: { show: false }, values: (_, times) => times.map(clock) },
      {
        ...axis,
        size: 50,
        space: 22,
        grid: { stroke: color('--line'), width: 1 },
        values: (_, values) => values.map(formatTick),
      },
    ],
    series: [
      {},
      ...lines.map((_, index) => ({
        stroke: color(`--series-${index}`),
        width: 1.75,
        dash: DASHES[index]!.map(length => length * devicePixelRatio),
        points: { show: ({ data: [times] }: uPlot) => times.length === 1 },
      })),
    ],
  }
}
