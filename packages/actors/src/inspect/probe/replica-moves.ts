// The decommissions and rebalances that this node runs for inspectors. They take longer than a request may, so an
// inspector starts one, and then asks for its progress.
//
// Invariants:
// - A move that nobody has asked about for MOVE_LEASE_MS is aborted. So interrupting a command ends its work.
// - Starting a move that is under way joins it.
import { messageOf } from '../../core/errors.ts'
import type { ReplicaMoveOptions } from '../../hosting/nodes/data-hosts.ts'
import type { NodeMaintenance } from '../../hosting/nodes/node-maintenance.ts'
import { InspectError } from '../api.ts'
import { MOVE_LEASE_MS } from '../actions/follow-move.ts'
import type { MoveRow } from '../views.ts'
import type { ProbedThread } from './thread.ts'

export type MoveWire = Omit<MoveRow, 'runsOn'>

interface Move {
  status: MoveWire
  readonly abort: AbortController
  cancelExpiry?: () => void
}

export class ReplicaMoves {
  readonly #core: ProbedThread
  /** By the node that is decommissioned, or null for a rebalance. */
  readonly #moves = new Map<string | null, Move>()

  constructor(core: ProbedThread) {
    this.#core = core
  }

  get running(): MoveWire[] {
    return Array.from(this.#moves.values(), ({ status }) => status).filter(({ ended }) => !ended)
  }

  start(system: NodeMaintenance, from: string | null): MoveWire {
    const last = this.#moves.get(from)
    if (last === undefined || last.status.ended) {
      last?.cancelExpiry?.()
      const status = { from, moved: 0, remaining: null, ended: false, error: null }
      const move: Move = { status, abort: new AbortController() }
      this.#moves.set(from, move)
      void run(system, move)
    }
    return this.renew(from)
  }

  /** Returns how far a move has come, and extends its lease. */
  renew(from: string | null): MoveWire {
    const move = this.#moves.get(from)
    if (move === undefined) throw new InspectError('not-found', 'the move was interrupted')
    move.cancelExpiry?.()
    move.cancelExpiry = this.#core.later(MOVE_LEASE_MS, () => {
      this.#moves.delete(from)
      move.abort.abort()
    })
    return move.status
  }
}

async function run(system: NodeMaintenance, move: Move): Promise<void> {
  const { from } = move.status
  const update = (change: Partial<MoveWire>): void => void (move.status = { ...move.status, ...change })
  const options: ReplicaMoveOptions = { signal: move.abort.signal, onProgress: update }
  try {
    const result = await (from === null ? system.rebalanceReplicas(options) : system.decommission(from, options))
    // A script deletes the node's disk after a success, so a mistyped name must fail.
    const error =
      'unknown' in result ? `the cluster knows no node '${from}': it was removed before, or the name is wrong` : null
    update({ ended: true, moved: result.moved, remaining: 0, error })
  } catch (error) {
    update({ ended: true, error: messageOf(error) })
  }
}
