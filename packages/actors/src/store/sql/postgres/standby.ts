// Makes a single statement wait for PostgreSQL's synchronous standbys, whether it writes or only reads.
//
// A commit whose wait has been cancelled, or cut off with its session or server, is visible though no standby has it.
// The log is replicated in order, so any later commit that is confirmed covers it. A transaction that has logged nothing
// waits for nobody, so these statements lock a row, which is logged.

/** An SQL expression: whether commits wait for a standby. */
export const HAS_STANDBY = `current_setting('synchronous_standby_names') <> ''`

/**
 * Wraps a statement that returns at most one row, with the column `result`. The new one returns one such row, once the
 * standbys have all that it has written or seen. Its commit is a plain one, which `statement_timeout` does not cut off.
 */
export function confirmed(s: string, statement: string): string {
  return `with done as (${statement})
    select (select result from done) as result,
      case when ${HAS_STANDBY} then (select true from ${s}.store for key share) end,
      case when current_setting('synchronous_commit') = 'off' then set_config('synchronous_commit', 'on', true) end,
      set_config('client_min_messages', 'warning', true)`
}

/** Recognizes the warning that a commit has stopped waiting. It has no code of its own, and its text is translated. */
export function isCancelledWait(notice: { code?: string | undefined; routine?: string | undefined }): boolean {
  return notice.routine === 'SyncRepWaitForLSN' && notice.code !== '00000'
}
