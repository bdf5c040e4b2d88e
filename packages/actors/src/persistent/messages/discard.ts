// Discards a failing message through the actor of its key, for an operator.
//
// Invariants:
// - The discard is a commit of the key, between two attempts. So a discarded message has not taken effect, and never will.
// - A recurring reminder loses only the times that are due. Its schedule goes on.
import type { ListedMessage } from '../../store/contract.ts'
import type { Activation } from '../activation.ts'
import { Changes } from '../changes.ts'
import { skipped } from '../reminders/stored-reminder.ts'

/** How long a discard waits for an attempt that is under way. */
const ATTEMPT_TIMEOUT_MS = 2_000
const POLL_INTERVAL_MS = 20
const PAGE_MESSAGES = 1_000

/** `nextAt`: when a recurring reminder is due again. `'busy'`: an attempt runs, or the actor is not ready. */
export type Discarded = { readonly nextAt: number | null } | 'not-failing' | 'busy'

export async function discardFailing(activation: Activation, name: string): Promise<Discarded> {
  const { core, inbox } = activation
  const isFree = (): boolean => activation.isReady && !inbox.isHandling(name) && inbox.order?.isLoading !== true
  for (const until = core.platform.now() + ATTEMPT_TIMEOUT_MS; ; await core.sleep(POLL_INTERVAL_MS)) {
    if (isFree()) {
      const { retries } = inbox
      await activation.data.stored()
      const message = await findFailing(activation, name)
      if (message === undefined) return 'not-failing'
      // An attempt that has started meanwhile may have outdated what was read.
      if (isFree() && inbox.retries === retries) return await drop(activation, message)
    }
    if (activation.isEnded || core.platform.now() >= until) return 'busy'
  }
}

async function findFailing({ thread, group, key }: Activation, name: string): Promise<ListedMessage | undefined> {
  for (let after: ListedMessage | undefined; ;) {
    const { items, more } = await thread.store.messages({ group, key, failing: true, after, limit: PAGE_MESSAGES })
    const found = items.find(message => message.name === name)
    if (found !== undefined || !more) return found
    after = items.at(-1)
  }
}

async function drop(activation: Activation, message: ListedMessage): Promise<Discarded> {
  const change = skipped(message, activation.data.now())
  const changes = new Changes()
  changes.changeMessage(change)
  activation.record(changes)
  await activation.data.stored()
  return { nextAt: change.kind === 'remind' ? change.due : null }
}
