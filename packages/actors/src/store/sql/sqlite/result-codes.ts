// The result codes of SQLite, in the errors of `node:sqlite`.
import { reasonOf } from '../../errors.ts'

/** SQLite's primary result codes. */
export const SQLITE_CODES = {
  error: 1,
  busy: 5,
  readOnly: 8,
  corrupt: 11,
  cannotOpen: 14,
  protocol: 15,
  constraint: 19,
  notADatabase: 26,
}

/** For each primary SQLite code that a file can cause: its name, then the suffixes of its extended codes in order. */
const SQLITE_CODE_NAMES: Readonly<Record<number, string>> = {
  5: 'BUSY RECOVERY SNAPSHOT TIMEOUT',
  8: 'READONLY RECOVERY CANTLOCK ROLLBACK DBMOVED CANTINIT DIRECTORY',
  10: `IOERR READ SHORT_READ WRITE FSYNC DIR_FSYNC TRUNCATE FSTAT UNLOCK RDLOCK DELETE BLOCKED NOMEM ACCESS
    CHECKRESERVEDLOCK LOCK CLOSE DIR_CLOSE SHMOPEN SHMSIZE SHMLOCK SHMMAP SEEK DELETE_NOENT MMAP GETTEMPPATH CONVPATH
    VNODE AUTH BEGIN_ATOMIC COMMIT_ATOMIC ROLLBACK_ATOMIC DATA CORRUPTFS IN_PAGE`,
  11: 'CORRUPT VTAB SEQUENCE INDEX',
  13: 'FULL',
  14: 'CANTOPEN NOTEMPDIR ISDIR FULLPATH CONVPATH DIRTYWAL SYMLINK',
}

const extendedCodeOf = (error: unknown): number => (error as { errcode?: number }).errcode ?? 0

export const codeOf = (error: unknown): number => extendedCodeOf(error) & 0xff
export const isBusy = (error: unknown): boolean =>
  codeOf(error) === SQLITE_CODES.busy || codeOf(error) === SQLITE_CODES.protocol
/** Returns true if a statement has failed because of invalid values, so that a retry cannot succeed. */
export const isBadValue = (error: unknown): boolean =>
  error instanceof TypeError || codeOf(error) === SQLITE_CODES.constraint
/** True for a corrupt database, SQLITE_IOERR_READ and SQLITE_IOERR_SHORT_READ. In a copy, these concern the source. */
export const isFailedRead = (error: unknown): boolean =>
  codeOf(error) === SQLITE_CODES.corrupt || [266, 522].includes(extendedCodeOf(error))

/** Returns an error's message with its extended code, as "disk I/O error" alone stands for dozens of causes. */
export function reasonWithCode(error: unknown): string {
  const code = extendedCodeOf(error)
  if (code === 0) return reasonOf(error)
  const names = SQLITE_CODE_NAMES[codeOf(error)]?.split(/\s+/) ?? []
  const name = code >> 8 === 0 ? names[0] : names[code >> 8] && `${names[0]}_${names[code >> 8]}`
  return `${reasonOf(error)}, ${name === undefined ? '' : `SQLITE_${name}, `}code ${code}`
}
