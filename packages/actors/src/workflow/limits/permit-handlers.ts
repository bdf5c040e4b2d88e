// What a run does with the messages of limiters: grants, offers, and questions about its tickets.
//
// Invariants:
// - A grant that no run needs goes back to its limiter, even if the run has been deleted.
// - A grant may come twice. The second one changes nothing.
// - A run begins only under the limit that today's code gives it.
import type { Later } from '../../api/behavior.ts'
import type { Grant, OfferReply, PermitCheck } from './limiter-protocol.ts'
import { changeOf, deployedAt, todaysLimit } from './limits.ts'
import type { Resident } from '../resident.ts'

export function onGrant(run: Resident, grant: Grant): void {
  const { state } = run
  if (!run.mayNeed(grant.ticket)) return run.returnGrant(grant)
  run.keyData.hurry()
  const { permit } = state
  if (grant.ticket !== permit?.ticket) return run.addNotice({ kind: 'grant', permit: grant })
  const hasRate = grant.hasRate ?? permit.hasRate
  if (state.status !== 'queued') {
    run.offers.answer(grant.ticket, 'taken')
    // an older release counts a repeated grant against the rate until it is told of a start
    if (hasRate) run.reportStart(permit, run.now())
  } else if (!followCode(run, grant, true)) {
    if (hasRate) state.isStartUnreported = true
    leaveQueue(run)
  }
}

export function onPermitCheck(
  run: Resident,
  { purpose, ...grant }: PermitCheck,
  later: () => Later<OfferReply>,
): Later<OfferReply> | void {
  const isForStep = grant.ticket !== run.state.permit?.ticket
  if (purpose === 'preload') return run.preload()
  if (purpose === 'offer') return onOffer(run, grant, later)
  if (!run.mayNeed(grant.ticket)) return run.returnGrant(grant)
  if (purpose !== 'review') run.checkForDeadlockSoon()
  else if (isForStep) run.addNotice({ kind: 'review', permit: grant })
  else if (run.state.status === 'queued') followCode(run, grant, false)
}

function onOffer(run: Resident, grant: Grant, later: () => Later<OfferReply>): Later<OfferReply> | undefined {
  // an offer may overtake the stored tell that starts a child, and a stored grant cannot
  if (!grant.ticket.startsWith(`${run.state.id}/`)) return undefined
  const reply = later()
  run.offers.add(grant.ticket, reply)
  onGrant(run, grant)
  return reply
}

function leaveQueue(run: Resident): void {
  const { state, inputText, keyData } = run
  state.status = 'running'
  // the input is then the whole journal
  const isFresh = inputText !== undefined && state.beganAt === undefined && state.notices === 0 && !state.isRewinding
  run.dropInput()
  run.goOn(isFresh ? { input: keyData.decodeDetached(inputText) } : undefined)
}

/** Puts the run under today's limit. Returns true if that costs it its ticket. */
function followCode(run: Resident, grant: Grant, isGranted: boolean): boolean {
  const { state } = run
  const today = todaysLimit(run, () => run.keyData.decodeDetached(run.inputText!))
  const change = changeOf(run, state.permit!, grant, today)
  if (change === 'numbers' && !isGranted) {
    run.revise(today!)
    return false
  }
  // a name that is chosen at random would move the run for ever
  if (change === undefined || (change === 'limiter' && (state.movedAt ?? -1) >= deployedAt(run))) return false
  if (change === 'limiter') state.movedAt = run.now()
  state.permitEpoch++
  delete state.permit
  delete state.limit
  if (today === undefined) leaveQueue(run)
  else run.enqueue((state.limit = today), change === 'numbers')
  // after the new request, or another run would get the permit under the old numbers
  run.release(grant)
  return true
}
