// Prints the states of a move into core/moving/README.md, as a table and as a diagram, both made of `steps` in
// route.ts: node packages/actors/test/moving/diagram.ts
//
// Invariant: what stands between the two marks of the document is what `stateTable` and `stateDiagram` give; a test
// checks it.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type RoutePhase, type RouteStep, steps } from '../../src/core/moving/route.ts'

const phases: Readonly<Record<RoutePhase, string>> = {
  away: 'the actor is elsewhere',
  arriving: 'the copy is here, but not live',
  here: 'the actor is live here',
  leaving: 'the actor is live here, but starts no turn until the target answers the offer',
  given: 'the move is committed; the local copy is retained until the target confirms',
}
const meanings: Readonly<Record<RouteStep, string>> = {
  offered: 'an OFFER arrives with a higher epoch',
  committed: 'COMMIT arrives',
  cancelled: 'CANCEL arrives, the source is lost, or the copy cannot be restored',
  offer: 'the actor is serialized and offered to the target',
  commit: 'READY arrives; the mailbox and COMMIT are sent',
  rollBack: 'REFUSED arrives, the deadline passes, or the target is lost',
  heard: 'MOVED arrives: the actor is live on the target',
  returned: 'the target is lost, and had not read the commit',
  superseded: 'an update has a higher epoch: the actor lives elsewhere',
}

interface Edge {
  readonly from: RoutePhase
  readonly step: RouteStep
  readonly to: RoutePhase
}

function edges(): Edge[] {
  return (Object.keys(steps) as RoutePhase[]).flatMap(from =>
    (Object.entries(steps[from]) as [RouteStep, RoutePhase][]).map(([step, to]) => ({ from, step, to })),
  )
}

export function stateTable(): string {
  const rows = edges().map(({ from, step, to }) => `| ${from} | ${step} | ${to} | ${meanings[step]} |`)
  const known = Object.entries(phases).map(([phase, text]) => `| ${phase} | ${text} |`)
  return ['| phase | |', '|---|---|', ...known, '', '| in | step | then | when |', '|---|---|---|---|', ...rows].join(
    '\n',
  )
}

export function stateDiagram(): string {
  const arrows = edges().map(({ from, step, to }) => `    ${from} --> ${to}: ${step}`)
  return ['```mermaid', 'stateDiagram-v2', '    [*] --> away', ...arrows, '```'].join('\n')
}

const BEGIN = '<!-- begin -->\n'
const END = '<!-- end -->'

/** The document with the table and the diagram between its marks. Throws where it has no marks. */
export function printed(document: string): string {
  const [from, to] = [document.indexOf(BEGIN), document.indexOf(END)]
  if (from < 0 || to < from) throw new Error(`the document has no ${BEGIN.trim()} … ${END}`)
  return `${document.slice(0, from)}${BEGIN}\n${stateTable()}\n\n${stateDiagram()}\n\n${document.slice(to)}`
}

export const path = join(import.meta.dirname, '../../src/core/moving/README.md')

if (import.meta.main) writeFileSync(path, printed(readFileSync(path, 'utf8')))
