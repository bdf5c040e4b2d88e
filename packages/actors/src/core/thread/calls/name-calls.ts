// The control calls that keep the table of actor names (core/names/names.ts). cluster-calls.ts has those that only nodes make.
import { ActorRef } from '../../actors/ref.ts'
import { isAlive } from '../../supervision/stop.ts'
import { byAll, byNode, cellOf } from '../call-schemas.ts'

export const nameCalls = {
  claim: byAll(['text', 'ref', 'flag'], (core, [name, ref, isNew]: [string, ActorRef, boolean], from) =>
    core.names.claimBy(name, ref.address, isNew, from),
  ),
  release: byAll(['text', 'ref'], (core, [name, ref]: [string, ActorRef], from) =>
    core.names.releaseBy(name, ref.address, from),
  ),
  nameMoved: byNode((core, [name, ref, to, at]: [string, ActorRef, number, number]) =>
    core.names.movedBy(name, ref.address, to, at),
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
    // A stopping actor keeps its registered name until its `stopping` hook has ended.
    if (cell?.extra?.name !== undefined || isAlive(cell)) core.names.confirm(name, ref.address)
    else void core.names.release(name, ref.address)
  }),
}
