// Builds the error for an argument that cannot travel, in the terms of the call that the user wrote.
//
// Invariant: a message to a key carries the key and the method before the user's arguments. The error counts neither.
import type { Address } from '../actors/address.ts'
import { routedCall } from '../actors/call.ts'
import { displayBehavior } from '../actors/display-names.ts'
import type { Failures } from '../actors/failures.ts'
import { ROUTE } from '../actors/keyed-ref.ts'
import { NotSendable, relocated, type TroupeError } from '../errors.ts'
import { MANY_ARGUMENTS } from '../frames/message.ts'

/** The message whose argument was refused. */
interface UnsentMessage {
  readonly to: Address
  readonly method: string
  readonly shape: number
  readonly argument: unknown
}

export function unsendableArgument(failures: Failures, error: unknown, message: UnsentMessage): TroupeError {
  const { to, method, shape } = message
  const inKeyedCall = error instanceof NotSendable ? inCallToKey(error, message) : undefined
  const root = `${displayBehavior(to.protocol)}.${method}: ${shape === MANY_ARGUMENTS ? 'arguments' : 'argument'}`
  return inKeyedCall ?? failures.unsendable(error, root, to.id, method, 'no')
}

/** Returns the error for the user's own call, if the message is a router's `route(key, method, ...args)`. */
function inCallToKey(error: NotSendable, { to, method, shape, argument }: UnsentMessage): NotSendable | undefined {
  if (method !== ROUTE || shape !== MANY_ARGUMENTS || !to.protocol.routesKeys) return undefined
  const routed = argument as readonly unknown[]
  const { handler, args } = routedCall(routed)
  const first = routed.length - args.length
  const [, index, rest = ''] = /^\[(\d+)\](.*)$/s.exec(error.path) ?? []
  if (index === undefined || Number(index) < first) return undefined
  const about = { actor: to.id, method: handler, ran: 'no' } as const
  return args.length === 1
    ? relocated(error, rest, { ...about, root: `${about.method}: argument` })
    : relocated(error, `[${Number(index) - first}]${rest}`, { ...about, root: `${about.method}: arguments` })
}
