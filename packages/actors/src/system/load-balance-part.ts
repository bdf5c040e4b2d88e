// Loads the code that balances actors across threads. A system without the option `balance` never reads that code.
import { createRequire } from 'node:module'
import { InvalidCall } from '../core/errors.ts'
import type * as BalancePart from '../core/thread/balance-part.ts'

export type LoadBalancingModule = typeof BalancePart

export async function importLoadBalancingModule(): Promise<LoadBalancingModule> {
  const code = await import('../core/thread/balance-part.ts')
  return code.InvalidCall === InvalidCall ? code : createRequire(import.meta.url)('./start-balance-part.js')
}
