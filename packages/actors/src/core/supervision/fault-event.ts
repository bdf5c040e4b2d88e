// The event `fault`, which reports an error of a handler or a hook, and what supervision does about it.
import type { Cell } from '../turns/cell.ts'
import type { OnFault } from '../behaviors/definition.ts'
import { keyOf } from '../actors/keys.ts'

export function reportFault({ core, address, extra }: Cell, error: unknown, method: string, decision: OnFault): void {
  const key = extra?.as?.key ?? keyOf(address)
  const keyed = key === undefined ? undefined : { key }
  core.emit('fault', { actor: address.id, ...keyed, method, error: core.failures.portable(error), decision })
}
