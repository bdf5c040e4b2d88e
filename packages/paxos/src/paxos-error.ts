// The errors that a caller causes with invalid members, quorums or calls. Lost messages and stalled nodes are not
// errors: a proposer retries.

/** The codes of a PaxosError: `bad-members`, `bad-quorum`, `not-a-member`. */
export type PaxosErrorCode = 'bad-members' | 'bad-quorum' | 'not-a-member'

/** The members or quorums are invalid. */
export class PaxosError extends Error {
  readonly code: PaxosErrorCode
  constructor(code: PaxosErrorCode, message: string) {
    super(message)
    this.code = code
  }
  override get name(): string {
    return 'PaxosError'
  }
}

export function unknownMessage(message: never): never {
  throw new TypeError(
    `a message of kind '${(message as { kind: string }).kind}' is not known here: update this replica`,
  )
}
