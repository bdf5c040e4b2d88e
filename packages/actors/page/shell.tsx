// What surrounds every view: the navigation, and a bar that says how fresh and how complete the figures are.
//
// Invariants:
// - The bar keeps its height whatever it says, so it never pushes a row away.
// - The focus moves only when the user opens another view.
import type { VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { ActionDialog } from './actions/dialog.tsx'
import { ClusterContext, useCluster, usePolledCluster } from './cluster.ts'
import { clock } from './format.ts'
import { type About, describeUnanswered, InspectError } from './inspector.ts'
import { hrefOf, type Route } from './location.ts'
import { Status, type Tone, ToneIcon } from './parts/status.tsx'
import { Text } from './parts/text.tsx'
import type { Poller } from './poller.ts'
import { SECTIONS, type Section, sectionOf, viewOf } from './routes.tsx'
import { useConnection } from './use-view.tsx'
import { visible } from './visible-text.ts'

export function Shell({ about, route }: { about: About; route: Route }): VNode {
  const cluster = usePolledCluster(about)
  const main = useRef<HTMLElement>(null)
  const place = hrefOf(route.path)
  const firstPlace = useRef<string | undefined>(place)
  const section = sectionOf(route)
  useLayoutEffect(() => {
    if (firstPlace.current === place) return
    firstPlace.current = undefined
    main.current!.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [place])
  useEffect(() => {
    const names = [route.path.slice(1).join('/'), section?.title, about.cluster, 'Troupe'].filter(Boolean)
    document.title = names.map(name => visible(name!, 60)).join(' · ')
  }, [place, about.cluster])
  return (
    <ClusterContext.Provider value={cluster}>
      <ActionDialog>
        <div class="shell">
          <button type="button" class="button skip" onClick={() => main.current!.focus()}>
            Skip to the view
          </button>
          <Navigation current={section} />
          <StatusBar />
          <main key={place} ref={main} tabIndex={-1}>
            {viewOf(route)}
          </main>
        </div>
      </ActionDialog>
    </ClusterContext.Provider>
  )
}

export const Logo = (): VNode => (
  <span class="logo">
    <svg viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="4" r="3" />
      <circle cx="3.5" cy="12" r="3" />
      <circle cx="12.5" cy="12" r="3" />
    </svg>
    Troupe
  </span>
)

function Navigation({ current }: { current: Section | undefined }): VNode {
  const { about, problems } = useCluster()
  return (
    <div class="side">
      <div class="brand">
        <Logo />
        <span class="faint">
          <Text of={about.cluster || 'one process'} />
        </span>
      </div>
      <nav aria-label="Views">
        {SECTIONS.map(section => {
          const found = (problems.result?.problems ?? []).filter(({ subject }) => subject.kind === section.subject)
          return (
            <a
              key={section.title}
              href={hrefOf([section.path])}
              class={section.startsGroup === true ? 'starts-group' : undefined}
              aria-current={section === current ? 'page' : undefined}
            >
              {section.title}
              {found.length > 0 && (
                <span class="badge">
                  <ToneIcon tone={found.some(({ severity }) => severity === 'error') ? 'critical' : 'warning'} />
                  {found.length}
                  <span class="unseen"> to look at</span>
                </span>
              )}
            </a>
          )
        })}
      </nav>
      <a class="credits" href="licenses.txt">
        Licences
      </a>
    </div>
  )
}

function describeConnection(poller: Poller, { cluster, node }: About): [Tone, string] {
  const { connection, failure, isPaused, isOverdue, answeredAt, unanswered } = poller
  const age = answeredAt === undefined ? '' : ` Figures are from ${clock(answeredAt)}.`
  // an error without a cause is the server's own word, such as that its node was expelled
  const isExplained = failure instanceof InspectError && failure.code === 'unreachable' && failure.cause === undefined
  if (connection === 'lost')
    return [
      'critical',
      `Connection lost${isExplained ? `: ${failure.message}` : ''}.${age}${isPaused ? '' : ' Trying again…'}`,
    ]
  if (isPaused) return ['idle', `Paused.${age}`]
  if (isOverdue) return ['warning', `Node ${node} is slow to answer.${age}`]
  if (unanswered.length > 0)
    return ['warning', `Figures are incomplete: ${unanswered.map(describeUnanswered).join('; ')}`]
  return ['good', cluster === '' ? 'Live' : `Live, through node ${node}`]
}

function StatusBar(): VNode {
  const { about } = useCluster()
  const poller = useConnection()
  const { isPaused } = poller
  const [tone, text] = describeConnection(poller, about)
  return (
    <header class={`bar ${tone}`}>
      <div class="connection" role="status">
        <Status tone={tone}>
          <Text of={text} />
        </Status>
      </div>
      {!about.allowsState && <span class="chip">State hidden</span>}
      <span class="chip">{about.allowsActions ? 'Actions allowed' : 'Read-only'}</span>
      <button type="button" class="button small pause" onClick={() => poller.setPaused(!isPaused)}>
        {isPaused ? 'Go live' : 'Pause'}
      </button>
    </header>
  )
}
