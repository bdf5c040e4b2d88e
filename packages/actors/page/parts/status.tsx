// Shows how well something is.
//
// Invariant: colour is never the only sign. Each tone has a shape of its own, and a word stands beside it.
import type { ComponentChildren, VNode } from 'preact'

export type Tone = 'good' | 'busy' | 'idle' | 'warning' | 'critical'

/** Paths in a square of 12: a tick, a play sign, a ring, a triangle, and an octagon with a cross. */
const SHAPES: Readonly<Record<Tone, string>> = {
  good: 'M6 .5a5.5 5.5 0 1 0 0 11a5.5 5.5 0 0 0 0-11M5.3 8.7 2.8 6.2l1-1 1.5 1.5 3-3 1 1z',
  busy: 'M2.5 1 11 6l-8.5 5z',
  idle: 'M6 1a5 5 0 1 0 0 10A5 5 0 0 0 6 1m0 1.6a3.4 3.4 0 1 1 0 6.8a3.4 3.4 0 0 1 0-6.8',
  warning: 'M6 .5 12 11.5H0zM5.3 4.5v3.5h1.4V4.5zm0 4.3v1.4h1.4V8.8z',
  critical: 'M3.5 0h5L12 3.5v5L8.5 12h-5L0 8.5v-5zM3 4l2 2-2 2 1 1 2-2 2 2 1-1-2-2 2-2-1-1-2 2-2-2z',
}

export function ToneIcon({ tone }: { tone: Tone }): VNode {
  return (
    <svg class={`icon ${tone}`} viewBox="0 0 12 12" aria-hidden="true">
      <path d={SHAPES[tone]} fill-rule="evenodd" />
    </svg>
  )
}

export function Status({ tone, children }: { tone: Tone; children: ComponentChildren }): VNode {
  return (
    <span class={`status ${tone}`}>
      <ToneIcon tone={tone} />
      <span>{children}</span>
    </span>
  )
}

const HIGH_SHARE = 0.85

/** A figure with a bar for its share, from 0 to 1. With `warns`, a bar that is nearly full is striped. */
export function Meter(props: { share: number; warns?: boolean; children: ComponentChildren }): VNode {
  const share = Number.isFinite(props.share) ? Math.min(1, Math.max(0, props.share)) : 0
  return (
    <span class="meter">
      <span>{props.children}</span>
      <span class="track" aria-hidden="true">
        <span
          class={props.warns === true && share >= HIGH_SHARE ? 'fill high' : 'fill'}
          style={{ width: `${share * 100}%` }}
        />
      </span>
    </span>
  )
}
