// The error of a call whose turn did not reach the store. It crosses threads as a TroupeError, so compare `code`.
import { type ActorId, type Ran, TroupeError } from '../core/errors.ts'

/** It is no Refusal: a handler that lets it escape from an ask must have its own turn taken back. */
export class NotStored extends TroupeError {
  constructor(actor: ActorId, why: string, ran: Ran = 'no') {
    super('not-stored', `${actor}: the call is ${ran === 'no' ? 'not' : 'perhaps not'} stored: ${why}`, { actor, ran })
  }
}
