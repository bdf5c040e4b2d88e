// What an error says about the store: which ones commit their turn, and the error of a call that has not reached it.
import { type ActorId, type Ran, Refusal, TroupeError } from '../core/errors.ts'
import type { Fenced } from '../store/contract.ts'
import type { Failed } from '../store/group-commit.ts'

/** True for a refusal that a handler has given, unlike one which says that a call has not run, or may not have. */
export const isAnswer = (error: unknown): error is Refusal => error instanceof Refusal && error.ran === 'yes'
/** True for a refusal that the running handler has created itself. A rethrown one has another actor in `actor`. */
export const isRefusalCreatedByThisHandler = (error: unknown): error is Refusal => isAnswer(error) && error.actor === ''

/** Says whether a commit that the store has not confirmed may be stored nevertheless. */
export const ranOf = (answer: Fenced | Failed): 'no' | 'unknown' =>
  answer.kind === 'failed' && answer.why === 'unknown' ? 'unknown' : 'no'

/**
 * It crosses threads as a TroupeError, so compare `code`. It is no Refusal: a handler that lets it escape from an ask must
 * have its own turn taken back.
 */
export class NotStored extends TroupeError {
  constructor(actor: ActorId, why: string, ran: Ran = 'no') {
    super('not-stored', `${actor}: the call is ${ran === 'no' ? 'not' : 'perhaps not'} stored: ${why}`, { actor, ran })
  }
}
