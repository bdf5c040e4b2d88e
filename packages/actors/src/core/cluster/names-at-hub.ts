// Keeps the hub informed of the names that the actors of this process have. While the main thread is blocked, the hub
// claims them at a new name registry in its place (runtime/hub/claims.ts).
//
// Invariant: the thread that has the actor notifies the hub itself, so the list stays current without the main thread.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import type { ClusterThread } from './thread.ts'

export function keepNameAtHub({ calls }: ClusterThread, name: string, address: Address): void {
  calls.tellHub('hubNotice', ['name', address.id])
  calls.tellHub('claim', [name, new ActorRef(address, undefined), false])
}

export function forgetNameAtHub({ calls }: ClusterThread, address: Address): void {
  calls.tellHub('hubNotice', ['nameGone', address.id])
}
