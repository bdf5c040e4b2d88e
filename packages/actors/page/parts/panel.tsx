// The frames that views are made of: a heading, panels, and lists of facts.
//
// Invariant: a view has one `h1`, and each panel one `h2`, so a screen reader can jump between them.
import type { ComponentChildren, VNode } from 'preact'
import { count, plural } from '../format.ts'
import { None } from './none.tsx'

interface HeaderProps {
  readonly title: ComponentChildren
  /** The list that this view belongs to. */
  readonly parent?: { readonly title: string; readonly href: string }
  readonly summary?: ComponentChildren
  /** Buttons and filters. */
  readonly children?: ComponentChildren
}

export function Header({ title, parent, summary, children }: HeaderProps): VNode {
  return (
    <header class="view-header">
      <div class="titles">
        {parent && (
          <a class="parent" href={parent.href}>
            {parent.title}
          </a>
        )}
        <h1>{title}</h1>
        {summary !== undefined && <p class="summary">{summary}</p>}
      </div>
      {children !== undefined && <div class="tools">{children}</div>}
    </header>
  )
}

interface PanelProps {
  readonly title: ComponentChildren
  /** Stands at the right end of the title's line. */
  readonly aside?: ComponentChildren
  readonly children: ComponentChildren
}

export function Panel({ title, aside, children }: PanelProps): VNode {
  return (
    <section class="panel">
      <header>
        <h2>{title}</h2>
        {aside !== undefined && <div class="aside">{aside}</div>}
      </header>
      {children}
    </section>
  )
}

/** Facts by their labels, side by side. Those that are undefined are left out. */
export function Facts({ of }: { of: Readonly<Record<string, ComponentChildren>> }): VNode {
  const known = Object.entries(of).filter(([, value]) => value !== undefined)
  return (
    <dl class="facts">
      {known.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Stands for a whole view whose subject does not exist. */
export const Missing = ({ children }: { children: ComponentChildren }): VNode => (
  <div class="panel">
    <None>{children}</None>
  </div>
)

/** For a panel's aside: `3 locks`, or `100 of 2,400 locks`. */
export const shownOf = (shown: number, total: number, noun: string): string =>
  shown < total ? `${count(shown)} of ${plural(total, noun)}` : plural(total, noun)
