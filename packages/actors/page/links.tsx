// The address of each thing that has a view, and links to them. routes.tsx maps the addresses back to views.
//
// Invariant: users' text is only ever an encoded part of an address behind `#/`, so no link leaves the page.
import type { VNode } from 'preact'
import type { ActorLabel, KeyTarget, Subject, Target } from './inspector.ts'
import { hrefOf } from './location.ts'
import { Text } from './parts/text.tsx'

export const targetHref = (target: Target): string =>
  hrefOf('actor' in target ? ['actors', target.actor] : ['keys', target.group, target.key])
export const runHref = ({ group, key }: KeyTarget): string => hrefOf(['runs', group, key])

export function subjectHref(subject: Subject): string {
  switch (subject.kind) {
    case 'node':
      return hrefOf(['nodes', subject.node])
    case 'actor':
      return targetHref(subject.target)
    case 'group':
      if (subject.group === '') return hrefOf(['groups'])
      return hrefOf([subject.isStored ? 'store' : 'groups', subject.group])
    case 'lock':
      return hrefOf(['locks', subject.server, subject.lock])
    case 'run':
      return subject.list ? hrefOf(['runs'], { group: subject.group, ...subject.list }) : runHref(subject)
    case 'message':
      return targetHref(subject)
    case 'reader':
      return hrefOf(['readers'])
  }
}

export const Link = ({ href, text }: { href: string; text: string }): VNode => (
  <a href={href}>
    <Text of={text} />
  </a>
)
export const NodeLink = ({ node }: { node: string }): VNode => <Link href={hrefOf(['nodes', node])} text={node} />
export const BehaviorLink = ({ behavior }: { behavior: string }): VNode => (
  <Link href={hrefOf(['behaviors', behavior])} text={behavior} />
)
export const ActorLink = ({ actor }: { actor: Pick<ActorLabel, 'target' | 'label'> }): VNode => (
  <Link href={targetHref(actor.target)} text={actor.label} />
)
