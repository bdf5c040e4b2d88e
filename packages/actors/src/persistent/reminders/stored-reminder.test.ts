// The times at which a stored reminder fires after `started` has set it again. Times are `month-day hour` of 2001, in UTC.
import { expect, test } from 'vitest'
import type { MessageChange, StoredMessage } from '../../store/contract.ts'
import { firstTime, type When } from './schedule.ts'
import { dueCall, rearmed, skipped } from './stored-reminder.ts'

const DAY = 86_400_000
const cron = (pattern: string, zone = 'UTC'): When => ({ cron: pattern, zone })
const timeOf = (text: string): number => Date.parse(`2001-${text.replace(' ', 'T')}:00Z`)
const textOf = (time: number): string =>
  new Date(time).toISOString().slice(0, 13).replace('2001-', '').replace('T', ' ')
const [six, nine] = [cron('0 6 1 * *'), cron('0 9 1 * *')]

function setting(when: When, now: string): Extract<MessageChange, { kind: 'remind' }> {
  const { due, rule } = firstTime(when, timeOf(now))
  return { kind: 'remind', name: 'bill', body: '{"method":"bill"}', due, ...(rule !== undefined && { rule }) }
}
function storedAs(change: MessageChange): StoredMessage | undefined {
  return change.kind === 'remind' ? { ...change, kind: 'reminder', rule: change.rule ?? null, tries: 0 } : undefined
}
const setInJanuary = (when: When): StoredMessage => storedAs(setting(when, '01-10 00'))!
const setAgain = (stored: StoredMessage, when: When, now: string): StoredMessage =>
  storedAs(rearmed(stored, setting(when, now), timeOf(now))!)!

function nextTwoTimes(first: StoredMessage): string {
  const second = storedAs(dueCall(first).take(first.due).handled)
  return [first, second].map(message => (message ? textOf(message.due) : 'none')).join(', ')
}

test.each<[When, When, string, string]>([
  [nine, six, '02-01 07', '02-01 06, 03-01 06'],
  [six, nine, '02-01 07', '02-01 06, 03-01 09'],
  [six, cron('0 6 20 * *'), '01-15 00', '02-20 06, 03-20 06'],
  [six, cron('0 9 1,15 * *'), '01-12 00', '01-15 09, 02-01 09'],
  [cron('0 6 1 1 *'), cron('0 6 1 7 *'), '03-01 00', '2002-07-01 06, 2003-07-01 06'],
  [cron('0 6 * * MON'), cron('0 6 * * FRI'), '01-11 00', '01-19 06, 01-26 06'],
  [cron('0 6 * * *'), cron('0 9 * * *'), '01-10 07', '01-10 06, 01-11 09'],
  [{ every: 30 * DAY }, { every: 31 * DAY }, '02-08 00', '02-10 00, 03-13 00'],
  [nine, { every: 30 * DAY }, '01-31 00', '02-01 09, 03-03 09'],
  [nine, { at: timeOf('02-05 00') }, '01-20 00', '02-05 00, none'],
  [{ in: DAY }, { every: 30 * DAY }, '01-10 12', '02-09 12, 03-11 12'],
])('from %j to %j on %s', (old, changed, now, times) => {
  expect(nextTwoTimes(setAgain(setInJanuary(old), changed, now))).toBe(times)
})

test('a rule with very many times a day does not make up for the times that have moved to the past', () => {
  const now = '01-10 12'
  const afternoons = storedAs(setting(cron('* 13 * * *'), now))!
  expect(textOf(setAgain(afternoons, cron('* 6 * * *'), now).due)).toBe('01-11 06')
})

test('a time that is due survives two changes', () => {
  const once = setAgain(setInJanuary(six), cron('0 10 1 * *'), '02-01 07')
  expect(nextTwoTimes(setAgain(once, nine, '02-01 11'))).toBe('02-01 06, 03-01 09')
})

test.each([nine, { every: DAY }, { at: timeOf('02-01 00') }])(
  '%j once more changes nothing, even if it is due',
  when => {
    expect(rearmed(setInJanuary(when), setting(when, '02-02 12'), timeOf('02-02 12'))).toBeUndefined()
  },
)

test('skipping a reminder without a rule deletes it', () => {
  expect(skipped(setInJanuary({ in: DAY }), timeOf('01-10 12'))).toEqual({ kind: 'delete', name: 'bill' })
})

test('a time on the day that the clocks change has the offset of its own hour', () => {
  const times = ['0 1 * * *', '0 4 * * *'].map(pattern => setting(cron(pattern, 'America/New_York'), '04-01 00').due)
  expect(times.map(textOf)).toEqual(['04-01 06', '04-01 08'])
})
