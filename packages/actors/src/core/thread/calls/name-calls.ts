// The control calls that keep the registry of actor names (core/cluster/names.ts).
import { ActorRef } from '../../actors/ref.ts'
import { isAlive } from '../../supervision/stop.ts'
import type { ThreadNumber } from '../../values/local-numbers.ts'
import { byAll, byNode, cellOf } from '../call-schemas.ts'

export const nameCalls = {
  claim: byAll(['text', 'ref', 'flag'], (core, [name, ref, isNew]: [string, ActorRef, boolean], from) =>
    core.names.claimBy(name, ref.address, isNew, from),
  ),
  /**
   * To the cluster's registry of actor names: the sending process has registered all the names that its actors already
   * had.
   */
  claimed: byAll([], (core, _, from) => core.names.claimedBy(from)),
  release: byAll(['text', 'ref'], (core, [name, ref]: [string, ActorRef], from) =>
    core.names.releaseBy(name, ref.address, from),
  ),
  nameArriving: byNode((core, [name, ref, at]: [string, ActorRef, number]) =>
    core.names.arrivingBy(name, ref.address, at),
  ),
  nameMoved: byNode((core, [name, ref, to, at]: [string, ActorRef, number, number]) =>
    core.names.movedBy(name, ref.address, to, at),
  ),
  /** To the name registry: a named actor of the sending process moves to another node. */
  namePassed: byAll(['text', 'ref', 'thread'], (core, [name, ref, to]: [string, ActorRef, ThreadNumber], from) =>
    core.names.passedBy(name, ref.address, from, to.number),
  ),
  find: byAll(['text'], async (core, [key]: [string], from) => {
    const address = await core.names.findBy(key, from)
    return address && new ActorRef(address, undefined)
  }),
  /**
   * Checks that a named actor is still running: confirms its name in the name registry if so, and otherwise frees it.
   */
  named: byAll(['ref', 'text'], (core, [ref, name]: [ActorRef, string]) => {
    const cell = cellOf(core, ref)
    // A stopping actor has its name until its hook has ended.
    if (cell?.extra?.name !== undefined || isAlive(cell)) core.names.confirm(name, ref.address)
    else void core.names.release(name, ref.address)
  }),
  /** Sent by the cluster's registry of actor names while it still waits for this process to list its named actors. */
  reportNames: byAll([], (core, _, from) => core.names.reportAgain(from)),
}
