// What the tests of stores share: a writer that numbers its batches, short forms of operations, and a platform on real time.
import { randomUUID } from 'node:crypto'
import type {
  ActorKey,
  StoreAnswer,
  AnswerTo,
  StoreBatch,
  Claimed,
  Commit,
  StoreOperation,
  StateStore,
  StoredMessage,
} from '../../src/store/contract.ts'
import type { CommitPlatform } from '../../src/store/group-commit.ts'

/** The time at which tests start. It lies in the past, as PostgreSQL expires nothing ahead of its own clock. */
export const T0 = 1_000_000_000_000

export const realPlatform: CommitPlatform = {
  wall: Date.now,
  random: Math.random,
  uniqueId: randomUUID,
  defer: run => void setImmediate(run),
  setTimer(ms, run) {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  },
}

export type Changes = Omit<Commit, 'kind' | 'group' | 'key' | 'epoch'>

export const commitOf = (key: ActorKey, epoch: number, changes: Changes): Commit => ({
  kind: 'commit',
  ...key,
  epoch,
  ...changes,
})

export class Writer {
  now = T0
  readonly #store: StateStore
  readonly #id = randomUUID()
  #number = 0
  #after = 0

  constructor(store: StateStore) {
    this.#store = store
  }

  batch(...operations: StoreOperation[]): StoreBatch {
    return { writer: this.#id, number: ++this.#number, after: this.#after, now: this.now, operations }
  }

  /** Throws unless the batch is applied. */
  async apply(batch: StoreBatch): Promise<readonly StoreAnswer[]> {
    const result = await this.#store.exchange(batch)
    if (result.kind !== 'applied') throw new Error(JSON.stringify(result))
    if (result.recorded) this.#after = batch.number
    return result.answers
  }

  async send<O extends StoreOperation>(operation: O): Promise<AnswerTo<O>> {
    const [answer] = await this.apply(this.batch(operation))
    return answer as AnswerTo<O>
  }

  claim(key: ActorKey): Promise<Claimed> {
    return this.send({ kind: 'claim', ...key })
  }

  /** Returns the epoch. Throws if the commit is fenced. */
  async commit(key: ActorKey, epoch: number, changes: Changes): Promise<number> {
    const answer = await this.send(commitOf(key, epoch, changes))
    if (answer.kind === 'fenced') throw new Error('fenced')
    return answer.epoch
  }

  async inbox(key: ActorKey): Promise<readonly StoredMessage[]> {
    return (await this.send({ kind: 'inbox', ...key })).messages
  }

  async bodies(key: ActorKey): Promise<string[]> {
    return (await this.inbox(key)).map(({ body }) => body)
  }
}
