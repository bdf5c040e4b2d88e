// The turns that wait for each other in nested asks.
//
// Invariant: a Chain lists the waiting turns, innermost first. An entry names actor and turn, so an ended turn makes no
// cycle.
import type { Address } from './address.ts'

export class Chain {
  readonly actor: Address
  readonly turn: number
  readonly method: string
  readonly outer: Chain | undefined
  readonly length: number
  constructor(actor: Address, turn: number, method: string, outer: Chain | undefined) {
    this.actor = actor
    this.turn = turn
    this.method = method
    this.outer = outer
    this.length = outer === undefined ? 1 : outer.length + 1
  }
}

/** The errors of asks made inside a handler that expired because the ask being handled had reached its own deadline. */
export const expiredWithCaller: WeakSet<object> = new WeakSet()
