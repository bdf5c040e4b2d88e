// When a key reads its stored messages, and how its own changes correct a page. The test gives the store's answers.
import { expect, test, vi } from 'vitest'
import { elapse, fakeClock } from '../../../test/fixtures/fake-clock.ts'
import type { MessageChange, StoredMessage } from '../../store/contract.ts'
import { Changes } from '../changes.ts'
import { type Delivery, Inbox } from './inbox.ts'

const bodyOf = (argument: string): string => JSON.stringify({ method: 'see', args: [argument] })
const messageOf = (name: string, tries = 0): StoredMessage => {
  return { kind: name.startsWith('~') ? 'tell' : 'reminder', name, body: bodyOf(name), due: 0, rule: null, tries }
}
const remind = (due: number, keepTime = false): MessageChange => {
  return { kind: 'remind', name: 'tick', body: bodyOf('new'), due, keepTime }
}
function changesOf(change: MessageChange | 'forget'): Changes {
  const changes = new Changes()
  if (change === 'forget') changes.forget()
  else changes.changeMessage(change)
  return changes
}

function newInbox() {
  const platform = { ...fakeClock(), methods: { intern: () => 1 } }
  const queue: Delivery[] = []
  const read = vi.fn<(key: unknown, make: () => unknown) => unknown>((_, make) => make())
  const inbox = new Inbox({
    core: { platform, later: platform.later, scheduler: { enqueue() {} } },
    cell: { extra: { interleavedSystemQueue: { push: (...args: Delivery[]) => queue.push(args[2]!) } } },
    thread: { store: { submit: read } },
    whenStoreHasRoom: (submit: () => void) => submit(),
    behavior: { handlers: { see() {} } },
    commits: { unordered: [] },
    data: { decode: JSON.parse, now: Date.now },
    proceed() {},
  } as never)
  const answer = (...messages: StoredMessage[]): void => inbox.receive({ messages, more: false } as never)
  /** Runs the queued turns, and yields the argument of each. */
  function* turns(hasAwaited = false): Generator {
    for (const delivery of queue) {
      if (delivery.cancelled) continue
      const [argument] = delivery.take()
      inbox.finished(inbox.takeStarted()!, hasAwaited)
      yield argument
    }
  }
  return { inbox, read, answer, turns }
}

test.each<[string, MessageChange | 'forget', string[]]>([
  ['cancelled', { kind: 'delete', name: 'tick' }, ['~1']],
  ['forgotten', 'forget', ['~1']],
  ['put off', remind(9), ['~1']],
  ['set to the same time', remind(0), ['new', '~1']],
  ['given other arguments', remind(9, true), ['new', '~1']],
  ['left alone', { ...remind(9), name: 'other' }, ['tick', '~1']],
])('a due reminder that is %s during or after its read', (_, change, handled) => {
  for (const isDuring of [true, false]) {
    const { inbox, answer, turns } = newInbox()
    inbox.wake(undefined, 0)
    if (isDuring) inbox.changed(changesOf(change))
    answer(messageOf('tick'), messageOf('~1'))
    if (!isDuring) inbox.changed(changesOf(change))
    expect([...turns()]).toEqual(handled)
  }
})

test('wake-ups during a read are answered with it, and cause one more', () => {
  const { inbox, read, answer } = newInbox()
  const onRead = vi.fn<() => void>()
  for (let count = 0; count < 3; count++) inbox.wake(onRead, 0)
  expect([read.mock.calls.length, onRead.mock.calls.length]).toEqual([1, 0])
  answer()
  answer()
  expect([read.mock.calls.length, onRead.mock.calls.length]).toEqual([2, 3])
})

test('a wake-up does not wait for the turns of a page, and a turn that awaits lets one call pass', () => {
  const { inbox, answer, turns } = newInbox()
  const onRead = vi.fn<() => void>()
  inbox.wake(undefined, 0)
  answer(messageOf('~1', 1), messageOf('~2'))
  inbox.wake(onRead, 0)
  expect([onRead.mock.calls.length, inbox.overtakes]).toEqual([1, 0])
  turns(true).next()
  expect(inbox).toMatchObject({ overtakes: 1, retries: 1 })
})

test('a closed inbox answers wake-ups, and neither reads nor takes a late page', () => {
  const { inbox, answer, turns } = newInbox()
  const onRead = vi.fn<() => void>()
  inbox.wake(undefined, 0)
  inbox.close()
  inbox.wake(onRead, 0)
  answer(messageOf('~1'))
  expect([onRead.mock.calls.length, [...turns()], inbox.sending()]).toEqual([1, [], false])
})

test('closing takes back a queued turn, and the end of a running one opens nothing', () => {
  const { inbox, answer, turns } = newInbox()
  inbox.wake(undefined, 0)
  answer(messageOf('~1'))
  inbox.close()
  expect([...turns()]).toEqual([])
  inbox.finished({ message: messageOf('~0') } as Delivery, true)
  expect(inbox.isIdle).toBe(false)
})

test.each<[string, MessageChange, number]>([
  ['stays if the time is kept', remind(60_000, true), 1],
  ['is left to the sweeper for a distant time', remind(60_000), 0],
  ['ends with it', { kind: 'delete', name: 'tick' }, 0],
])("a reminder's timer %s", async (_, change, reads) => {
  const { inbox, read } = newInbox()
  for (const each of [remind(100), change]) inbox.stored(changesOf(each))
  await elapse(120_000)
  expect(read).toHaveBeenCalledTimes(reads)
})
