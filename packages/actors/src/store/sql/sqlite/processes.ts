// The processes and locks of a SQLite store (process-tables.ts).
//
// Invariant: no transaction here syncs the disk. A power cut ends all processes of the file.
import {
  type Beat,
  type LockAnswer,
  type LockBatch,
  lockMs,
  type LockPlace,
  type LockRequest,
  type OtherProcess,
  PROCESS_RETENTION_MS,
  type ProcessTables,
  type Renewal,
  type Renewed,
  standingIn,
} from '../../process-tables.ts'
import type { SqliteFile } from './file.ts'

const RENEW = `insert into process values (?, ?, ?, ?, ?, ?, ?) on conflict (id) do update
  set beat = excluded.beat, alone = excluded.alone, seen = excluded.seen where beat < excluded.beat`
const OTHERS = 'select id, pid, beat, alone as isAlone, ? - seen as ageMs from process where cluster <> ?'
const OF_KEY = 'where grp = ? and key = ?'
const ENQUEUE = `insert into key_lock values (null, ?, ?, ?, ?, ?, ?) on conflict (grp, key, process, thread) do update
  set pinned = excluded.pinned, expires = excluded.expires`
const QUEUE = `select process, thread, pinned as isPinned from key_lock ${OF_KEY} order by ticket limit 2`
const READY = `select 1 from message ${OF_KEY} and kind in ('reminder', 'tell') and ready <= ? limit 1`

export class SqliteProcesses implements ProcessTables {
  readonly #file: SqliteFile

  constructor(file: SqliteFile) {
    this.#file = file
  }

  renew({ id, cluster, pid, beat, isAlone, now, remove }: Renewal): Promise<Renewed> {
    const file = this.#file
    return file.transaction('unsynced', () => {
      file.run(RENEW, id, cluster, pid, beat, beat, Number(isAlone), now)
      const { firstBeat } = file.get<Renewed>('select first_beat as firstBeat from process where id = ?', id)!
      let removed = firstBeat === beat ? file.run('delete from process where seen < ?', now - PROCESS_RETENTION_MS) : 0
      for (const row of remove) removed += file.run('delete from process where id = ? and beat = ?', row.id, row.beat)
      if (removed > 0) file.run('delete from key_lock where process not in (select id from process)')
      const rows = file.each<Omit<OtherProcess, 'isAlone'> & { isAlone: number }>(OTHERS, now, cluster)
      return { firstBeat, others: Array.from(rows, row => ({ ...row, isAlone: row.isAlone === 1 })) }
    })
  }

  beats(cluster: string): Promise<Beat[]> {
    return this.#file.select({ text: 'select id, beat from process where cluster = $1', values: [cluster] })
  }

  lock(batch: LockBatch): Promise<LockAnswer[]> {
    return this.#file.transaction('unsynced', () => batch.requests.map(request => this.#apply(batch, request)))
  }

  #apply(batch: LockBatch, request: LockRequest): LockAnswer {
    const file = this.#file
    const { process, thread, now, evicts } = batch
    const { group, key, action } = request
    if (action === 'unlock')
      file.run(`delete from key_lock ${OF_KEY} and process = ? and thread = ?`, group, key, process, thread)
    else file.run(ENQUEUE, group, key, process, thread, Number(action === 'pin'), now + lockMs(request))
    if (evicts) file.run(`delete from key_lock ${OF_KEY} and expires < ?`, group, key, now)
    return {
      ...standingIn([...file.each<LockPlace>(QUEUE, group, key)], batch),
      epoch: file.get<{ epoch: number }>(`select epoch from actor ${OF_KEY}`, group, key)?.epoch ?? 0,
      hasMessages: action === 'pin' && file.get(READY, group, key, now) !== undefined,
    }
  }
}
