// Keeps spawn records and checkpoints in this thread's vault, so that a replacement thread can revive its actors.
//
// Invariants:
// - A revivable actor has a spawn record from its placement here until it starts to stop, or is known to live
//   elsewhere.
// - The target of a move saves the actor before it lets the source drop its records.
// - A checkpoint exists from the start of an incarnation, or the actor's arrival, until that incarnation ends.
// - With checkpoint 'turn', a turn's reply and messages are held until its state is in the vault
//   (core/turns/outbox.ts).
// - If the vault is full, the actor loses both records, and a `vaultFull` event is emitted.
// - Thread 0 has no vault and saves nothing, but it also refuses state that could not be saved on another thread.
import type { Address } from '../actors/address.ts'
import { plainState, type RefuseMove } from '../moving/snapshot.ts'
import { body, source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { Checkpoint } from '../turns/checkpoint.ts'
import { traitsOf } from '../behaviors/traits.ts'
import { unsavedCopiesOf } from './checkpoint-reader.ts'
import { type PendingMove, RecordWriter } from './checkpoint-record.ts'
import { CheckpointFailed, type TroupeError } from '../errors.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import type { FailoverThread } from './thread.ts'
import { updateStateLossRisk } from '../supervision/state-at-risk.ts'
import { identify } from '../actors/keys.ts'

export class Checkpoints {
  readonly #core: FailoverThread
  /**
   * The reusable writer of checkpoint records. Unset while in use, as a getter or codec may spawn an actor, which needs
   * one too.
   */
  #idleWriter: RecordWriter | undefined = undefined
  /**
   * By behavior: the handle of the stored record that names its module. Wrapped behaviors embed that in each actor's
   * spawn record instead.
   */
  readonly #sources = new Map<LoadedBehavior, number>()
  /** By host: the handles of the records of its keys. */
  readonly #keyRecords = new Map<Cell, Map<string, number>>()
  readonly #revivedKeys = new WeakMap<Cell, Map<string, unknown>>()

  constructor(core: FailoverThread) {
    this.#core = core
  }

  #takeWriter(): RecordWriter {
    const writer = this.#idleWriter ?? new RecordWriter(this.#core)
    this.#idleWriter = undefined
    return writer
  }
  #returnWriter(writer: RecordWriter): void {
    writer.shrink()
    this.#idleWriter = writer
  }

  // ── spawn records ─────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Stores what a replacement thread needs to respawn an actor that has been placed here, if the actor is revivable.
   */
  placed(cell: Cell, move?: PendingMove): void {
    const { vault } = this.#core.platform
    if (vault === undefined || !canBeRevived(cell)) return
    const writer = this.#takeWriter()
    const sourceRecord = this.#sourceOf(cell, writer)
    const end = sourceRecord < 0 ? -1 : writer.birth(cell, sourceRecord, move)
    // The address may know a newer protocol than the code that runs here, as after a rollback.
    const { home, birth, serial } = cell.address
    const actor = { home, birth, serial, protocol: cell.loaded!.protocol }
    const record = end < 0 ? 0 : vault.put(cell.record, 'birth', actor, writer.bytes, 0, end, writer.pins)
    this.#returnWriter(writer)
    if (record === 0) this.#onVaultFull(cell)
    else cell.record = record
  }
  /**
   * Returns the handle of the stored record that names the behavior's module; 0 if that must be embedded in the actor's
   * record; -1 if the checkpoint store is full.
   */
  #sourceOf({ address, loaded }: Cell, writer: RecordWriter): number {
    const from = loaded!.behavior[source]
    if ('inner' in from) return 0
    const known = this.#sources.get(loaded!)
    if (known !== undefined) return known
    const end = writer.source(from)
    const record = this.#core.platform.vault!.put(0, 'source', address, writer.bytes, 0, end)
    if (record === 0) return -1
    this.#sources.set(loaded!, record)
    return record
  }

  /** Marks a copy whose state must be saved when it arrives. That takes time and memory, so the thread may end in it. */
  offered(cell: Cell, from: number): void {
    const { behavior } = cell.loaded!
    if (behavior.checkpoint !== undefined || ('inner' in behavior[source] && keysToSave(cell) !== undefined))
      this.placed(cell, ['offered', from])
  }
  unsavedCopiesOf(thread: number): (address: Address) => boolean {
    return unsavedCopiesOf(this.#core, thread)
  }
  given(cell: Cell, to: number): void {
    if (cell.record !== 0) this.placed(cell, ['given', to])
  }
  confirmed(cell: Cell): void {
    if (cell.record !== 0) this.placed(cell)
  }
  /**
   * Saves an actor that has moved here. The spawn record is written last, because it marks the arrival as complete.
   * `unconfirmedBy`: the source, if it is on another node and may still take the actor back.
   */
  arrived(cell: Cell, unconfirmedBy?: number): void {
    if (cell.record !== 0) {
      for (const [key, value] of keysToSave(cell) ?? []) this.saveKey(cell, key, value)
      if (cell.record === 0) return // the checkpoint store is full
    }
    const { checkpoint } = cell.loaded!.behavior
    if (this.#core.platform.vault !== undefined && checkpoint !== undefined) {
      const created = this.#begin(cell, checkpoint)
      this.#save(created)
      if (cell.extra!.checkpoint === undefined) return // the checkpoint store is full
    }
    this.placed(cell, unconfirmedBy === undefined ? undefined : ['committed', unconfirmedBy])
  }
  /**
   * Rewrites the records of an actor whose move to a lost thread was rolled back, so that they carry its higher epoch.
   */
  returned(cell: Cell): void {
    const { record, extra } = cell
    const checkpoint = extra?.checkpoint
    cell.record = 0
    this.arrived(cell)
    if (record !== 0) this.#core.platform.vault!.drop(record)
    if (checkpoint !== undefined) this.#end(checkpoint)
  }
  /**
   * Drops the spawn record and the checkpoint of an actor that is stopping or has moved, so that it is never revived
   * without its state.
   */
  gone(cell: Cell): void {
    if (cell.record !== 0) this.#core.platform.vault!.drop(cell.record)
    cell.record = 0
    if (this.#keyRecords.size > 0) this.#dropKeys(cell)
    this.lifeEnded(cell)
  }

  // ── the keys of hosts (hosting/keys/key-checkpoints.ts) ───────────────────────────────────────────────────────

  saveKey(host: Cell, key: string, value: unknown): void {
    if (host.record === 0) return
    const vault = this.#core.platform.vault!
    const records = this.#keyRecords.get(host) ?? new Map<string, number>()
    this.#keyRecords.set(host, records)
    const known = records.get(key) ?? 0
    if (value === undefined) return records.delete(key) ? vault.drop(known) : undefined
    const writer = this.#takeWriter()
    const end = writer.key(key, value)
    const record = vault.put(known, 'key', host.address, writer.bytes, 0, end, writer.pins)
    this.#returnWriter(writer)
    if (record === 0) this.#onVaultFull(host)
    else records.set(key, record)
  }
  /** Copies the records of a revived host's keys from the lost thread's vault, before that is emptied. */
  reviveKeys(host: Cell, records: readonly Uint8Array[]): void {
    const { codec } = this.#core.platform
    const values = new Map(records.map(bytes => codec.decode(bytes, 0, bytes.length, host) as [string, unknown]))
    for (const [key, value] of values) this.saveKey(host, key, value)
    this.#revivedKeys.set(host, values)
  }
  takeRevivedKeys(host: Cell): ReadonlyMap<string, unknown> {
    const values = this.#revivedKeys.get(host)
    this.#revivedKeys.delete(host)
    return values ?? new Map()
  }
  #dropKeys(host: Cell): void {
    for (const record of this.#keyRecords.get(host)?.values() ?? []) this.#core.platform.vault!.drop(record)
    this.#keyRecords.delete(host)
  }

  // ── incarnations ──────────────────────────────────────────────────────────────────────────────────────────────

  /** Sets up checkpointing for a new incarnation, before its state is created. */
  begin(cell: Cell): void {
    const { checkpoint } = cell.loaded!.behavior
    // A checkpoint is useless without a spawn record.
    if (checkpoint !== undefined && cell.record !== 0) this.#begin(cell, checkpoint)
  }
  #begin(cell: Cell, when: 'turn' | number): Checkpoint {
    return (cell.ensureExtra().checkpoint = new Checkpoint(cell, when === 'turn' ? 0 : when))
  }
  /** Saves the first checkpoint after an actor has started or resumed here. Returns the error if that fails. */
  started(cell: Cell): TroupeError | undefined {
    const checkpoint = cell.extra?.checkpoint
    if (checkpoint !== undefined) return this.#finish(checkpoint)
    if (cell.loaded?.behavior.checkpoint === undefined) return undefined
    try {
      plainState(cell, refuse, plain => this.#core.copyFor(plain, cell))
      return undefined
    } catch (error) {
      return error as TroupeError
    }
  }
  /**
   * Saves or schedules a checkpoint after a turn that succeeded or threw a Refusal. Returns the error if saving fails.
   */
  ended(cell: Cell, readonly: boolean): TroupeError | undefined {
    const checkpoint = cell.extra!.checkpoint!
    const changed = !readonly || checkpoint.stale || isWriting(cell)
    if (checkpoint.within === 0 && changed) return this.#finish(checkpoint)
    checkpoint.outbox?.release()
    if (checkpoint.within === 0 || !changed) return undefined
    if (checkpoint.overdue && cell.turn === undefined) return this.#save(checkpoint)
    const { timers, platform } = this.#core
    if (!checkpoint.overdue && checkpoint.slot < 0) timers.set(checkpoint, platform.now() + checkpoint.within)
    return undefined
  }
  /**
   * Checkpoints an actor that resumes after a fault, and sends its held messages even if that fails. A failure to save
   * is emitted as a `fault` event.
   */
  resumed({ extra, core, address }: Cell, fault: unknown): void {
    const checkpoint = extra?.checkpoint
    if (checkpoint === undefined) return
    const error = fault instanceof CheckpointFailed ? undefined : this.#save(checkpoint)
    checkpoint.outbox?.release()
    if (error !== undefined) core.emit('fault', { ...identify(address), method: CHECKPOINT, error, decision: 'resume' })
  }
  /**
   * Checkpoints a moving actor after its `stopping` hook. Errors are ignored: the move is about to fail on the same
   * state.
   */
  leaving({ extra }: Cell): void {
    const checkpoint = extra?.checkpoint
    if (checkpoint === undefined) return
    this.#save(checkpoint)
    checkpoint.outbox?.release()
  }
  /** Drops the checkpoint at the end of an incarnation. From now on, a revival would start with fresh state. */
  lifeEnded({ extra }: Cell): void {
    const checkpoint = extra?.checkpoint
    if (checkpoint === undefined) return
    extra!.checkpoint = undefined
    this.#end(checkpoint)
  }
  #end(checkpoint: Checkpoint): void {
    if (checkpoint.slot >= 0) this.#core.timers.clear(checkpoint)
    if (checkpoint.record !== 0) this.#core.platform.vault!.drop(checkpoint.record)
    checkpoint.outbox?.release()
  }

  /** Saves a checkpoint whose delay has elapsed, or marks it as overdue if the actor is busy. */
  dueNow(checkpoint: Checkpoint): void {
    const { cell } = checkpoint
    if (cell.status !== 'running' || cell.turn !== undefined) return void (checkpoint.overdue = true)
    const error = this.#save(checkpoint)
    if (error !== undefined) cell.fault(error, CHECKPOINT, undefined)
  }

  #finish(checkpoint: Checkpoint): TroupeError | undefined {
    const error = this.#save(checkpoint)
    if (error === undefined) checkpoint.outbox?.release()
    return error
  }
  #save(checkpoint: Checkpoint): TroupeError | undefined {
    const { cell } = checkpoint
    const writer = this.#takeWriter()
    checkpoint.overdue = false
    try {
      const end = writer.state(cell, checkpoint, refuse)
      const vault = this.#core.platform.vault!
      const record = vault.put(checkpoint.record, 'state', cell.address, writer.bytes, 0, end, writer.pins)
      if (record === 0) this.#onVaultFull(cell)
      else checkpoint.record = record
      return undefined
    } catch (error) {
      return error as TroupeError
    } finally {
      this.#returnWriter(writer)
    }
  }

  /**
   * Handles a full vault (the thread's checkpoint store): the actor keeps running, but will not be revived after a
   * thread loss.
   */
  #onVaultFull(cell: Cell): void {
    this.gone(cell)
    const { platform, limits, directory } = this.#core
    if (directory.at(cell.address) === cell) updateStateLossRisk(cell, true)
    this.#core.emit('vaultFull', { ...identify(cell.address), thread: platform.thread, bytes: limits.vault })
  }
}

const CHECKPOINT = '(checkpoint)'

/**
 * True if the actor is revived after its thread is lost: a root actor, a named one, or one with checkpoints. Parents
 * respawn the others. Goroutines and group actors are never revived.
 */
function canBeRevived({ parent, extra, loaded }: Cell): boolean {
  const { behavior } = loaded!
  if (body in behavior || extra?.group !== undefined) return false
  return parent === undefined || extra?.name !== undefined || behavior.checkpoint !== undefined
}

function keysToSave({ loaded, state }: Cell): Iterable<readonly [string, unknown]> | undefined {
  return traitsOf(loaded!.protocol)?.savedKeys?.(state as never)
}

/** True if the actor has an unfinished turn that may change its state. */
function isWriting({ turn, extra }: Cell): boolean {
  return turn !== undefined || (extra?.concurrentTurns?.size ?? 0) > (extra?.readers ?? 0)
}

const refuse: RefuseMove = ({ id, core }: Address, _why, text, cause) => {
  const portableCause = cause === undefined ? undefined : core.failures.portable(cause)
  return new CheckpointFailed(`${id}: its checkpoint cannot be made: ${text}`, {
    actor: id,
    ran: 'yes',
    cause: portableCause,
  })
}
