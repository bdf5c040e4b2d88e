// Makes the entries of the view `problems`.
import { clip } from '../value-text.ts'
import type { Problem, ProblemKind, Subject } from '../views.ts'

const MAX_SHOWN_CHARS = 200

const problem =
  (severity: Problem['severity']) =>
  (kind: ProblemKind, text: string, subject: Subject, advice: string | null = null): Problem => {
    return { kind, severity, text, advice, subject }
  }
export const error = problem('error')
export const warning = problem('warning')
/** Limits the length of a user's text. */
export const shown = (text: string): string => clip(text, MAX_SHOWN_CHARS)
