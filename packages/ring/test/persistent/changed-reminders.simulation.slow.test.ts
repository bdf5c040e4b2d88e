// What `started` sets meets a stored reminder: no due time is lost, and no period gets its call twice.
import { remind, type Reminder, type ReminderOptions } from '@troupe/actors/persistent'
import { describe, expect, test } from 'vitest'
import { type Ctx, run, type Script, script, type World } from './script.ts'

const [HOUR, DAY] = [3_600_000, 86_400_000]
const cron = (pattern: string, zone = 'UTC'): ReminderOptions => ({ cron: pattern, zone })
/** Times are written `month-day hour`, in UTC. */
const timeOf = (text: string): number => Date.parse(`2001-${text.replace(' ', 'T')}:00Z`)
const textOf = (time: number): string => new Date(time).toISOString().slice(5, 13).replace('T', ' ')

/** One key, through several releases of its code. */
class Subscription {
  failsUntil = 0
  attempts = 0
  world!: World
  #offset = 0

  static test(story: (key: Subscription) => Promise<void>): Promise<void> {
    const key = new Subscription()
    return run(key.#release(null), async world => {
      key.world = world
      key.#offset = (await world.a.ask.now()) - world.sim.now()
      await key.until('01-10 00')
      await story(key)
    })
  }
  #release(start: ReminderOptions | ((ctx: Ctx) => unknown), label = ''): Script {
    const bill = (ctx: Ctx, what: string, { times }: Reminder): void => {
      this.attempts++
      if (ctx.now() < this.failsUntil) throw new Error('the bank is closed')
      ctx.state.log.push(...times.map(time => (time > ctx.now() ? 'early' : textOf(time) + what)))
    }
    const set = (ctx: Ctx, when: ReminderOptions): void => remind(ctx, 'bill', when, label)
    const started = typeof start === 'function' ? start : (ctx: Ctx): void => set(ctx, start)
    return script({ bill, set, now: ctx => ctx.now() }, { started })
  }
  /** Leaves the key at rest. */
  async deploy(start: ReminderOptions | ((ctx: Ctx) => unknown), label?: string): Promise<void> {
    this.world = await this.world.restart(this.#release(start, label))
  }
  async wakeWith(start: ReminderOptions | ((ctx: Ctx) => unknown), label?: string): Promise<void> {
    await this.deploy(start, label)
    await this.world.a.ask.state()
  }
  until(time: string, sim = this.world.sim): Promise<void> {
    return sim.sleep(timeOf(time) + 1_000 - this.#offset - sim.now())
  }
  downUntil(time: string): Promise<void> {
    return this.until(time, this.world.sim.restart())
  }
  async billsUntil(time: string): Promise<string> {
    await this.until(time)
    return (await this.world.a.ask.state()).log.join(', ')
  }
}

const [six, nine] = [cron('0 6 1 * *'), cron('0 9 1 * *')]
const [inUtc, inTokyo, inLima] = [cron('0 0 1 * *'), cron('0 0 1 * *', 'Asia/Tokyo'), cron('0 0 1 * *', 'America/Lima')]

describe('a deployment changes the rule', () => {
  test.each<[string, ReminderOptions, ReminderOptions, string | null, string]>([
    ['earlier, at rest', nine, six, null, '02-01 09, 03-01 06'],
    ['earlier, woken before', nine, six, '01-20 00', '02-01 06, 03-01 06'],
    ['earlier, woken between', nine, six, '02-01 07', '02-01 06, 03-01 06'],
    ['later, at rest', six, nine, null, '02-01 06, 03-01 09'],
    ['later, woken between', six, nine, '02-01 07', '02-01 06, 03-01 09'],
    ['to a later day', six, cron('0 6 L * *'), '02-10 00', '02-01 06, 03-31 06'],
    ['to an earlier day', cron('0 6 25 * *'), six, '02-10 00', '01-25 06, 02-01 06, 03-01 06'],
    ['to a zone in the west', inUtc, inLima, null, '02-01 00, 03-01 05'],
    ['to a zone in the east', inUtc, inTokyo, '01-31 20', '01-31 15, 02-28 15'],
    ['to the same moments, a date earlier', inTokyo, cron('0 15 L * *'), '02-10 00', '01-31 15, 02-28 15'],
    ['to the same moments, a date later', cron('0 15 L * *'), inTokyo, null, '01-31 15, 02-28 15'],
    ['to an hour later, a date later', cron('0 14 L * *'), inTokyo, null, '01-31 14, 02-28 15'],
    ['to twice a month', six, cron('0 9 1,15 * *'), null, '02-01 06, 02-15 09, 03-01 09, 03-15 09'],
    ['to each day', six, cron('0 6 * * *'), '03-29 12', '02-01 06, 03-01 06, 03-30 06, 03-31 06'],
    ['to a longer period', { every: 30 * DAY }, { every: 31 * DAY }, '02-08 00', '02-10 00, 03-13 00'],
    ['to a shorter period', { every: 50 * DAY }, { every: 20 * DAY }, null, '03-01 00, 03-21 00'],
    ['from every to cron', { every: 22 * DAY + HOUR }, nine, null, '02-01 01, 03-01 09'],
    ['from cron to every', nine, { every: 30 * DAY }, '01-31 00', '02-01 09, 03-03 09'],
    ['from cron to once', nine, { at: timeOf('02-05 00') }, null, '02-01 09, 02-05 00'],
    ['from once to cron', { in: DAY }, nine, null, '01-11 00, 02-01 09, 03-01 09'],
    ['to a pattern whose years are over', nine, cron('0 0 9 1 * * 1999'), null, '02-01 09'],
    ['to none', nine, null, null, ''],
  ])('%s', (_, old, changed, wokenAt, bills) =>
    Subscription.test(async key => {
      await key.wakeWith(old)
      if (wokenAt === null) await key.deploy(changed)
      else await key.until(wokenAt).then(() => key.wakeWith(changed))
      expect(await key.billsUntil('03-31 12')).toBe(bills)
    }),
  )

  test.each([0, 1, 2, 3, 4])('back and forth each hour, and the month has one bill (%i)', first =>
    Subscription.test(async key => {
      const rules = [six, inLima, inUtc, nine, inTokyo]
      await key.wakeWith(nine)
      await key.until('01-31 12')
      for (let hour = 0; hour < 24; hour++) {
        await key.wakeWith(rules[(first + hour) % rules.length]!)
        await key.world.sim.sleep(HOUR)
      }
      expect(await key.billsUntil('02-20 00')).toMatch(/^(01-31|02-01) \d\d$/)
    }),
  )

  test('after an outage, and all missed times of the old rule come', () =>
    Subscription.test(async key => {
      await key.wakeWith(cron('* * * * *'))
      await key.downUntil('01-12 00')
      await key.deploy(nine)
      expect((await key.billsUntil('02-02 00')).split(', ')).toHaveLength(2 * 1_440 + 1)
    }))

  test('twice while the reminder fails, and a handler sets it, too', () =>
    Subscription.test(async key => {
      key.failsUntil = timeOf('02-01 11')
      await key.wakeWith(six, ' old')
      await key.until('02-01 07').then(() => key.wakeWith(cron('0 10 1 * *')))
      await key.until('02-01 08').then(() => key.wakeWith(nine, ' new'))
      await key.world.a.ask.set(nine)
      expect(await key.billsUntil('03-02 00')).toBe('02-01 06 new, 03-01 09 new')
    }))

  test('of more reminders than a page holds', () =>
    Subscription.test(async key => {
      const many = (pattern: string) => (ctx: Ctx) => {
        for (let id = 0; id < 250; id++) remind(ctx, 'bill', { cron: pattern, zone: 'UTC', id }, '')
      }
      await key.wakeWith(many('0 6 1 * *'))
      await key.deploy(many('0 9 1 * *'))
      expect(await key.billsUntil('02-02 00')).toBe(Array(250).fill('02-01 06').join(', '))
    }))

  test.each(['before', 'after'] as const)('once, and the process crashes %s that commit', when =>
    Subscription.test(async key => {
      const migrate = (ctx: Ctx): unknown => ctx.state.count++ === 0 && remind(ctx, 'bill', nine, '')
      await key.wakeWith(six)
      await key.deploy(migrate)
      await key.world.sim.store.crashAt(1, when)
      await key.deploy(migrate)
      expect(await key.billsUntil('03-02 00')).toBe('02-01 06, 03-01 09')
    }),
  )
})

describe('when the started hook sets an existing reminder again', () => {
  test('one that is due runs with its own arguments, and the new one follows', () =>
    Subscription.test(async key => {
      await key.wakeWith(ctx => remind(ctx, 'bill', { at: ctx.now() + DAY }, ` #${++ctx.state.count}`))
      expect(await key.billsUntil('01-12 12')).toBe('01-11 00 #1, 01-12 00 #2')
    }))

  test('one that has woken its key runs, though the clock there is behind that of the sweep', () =>
    Subscription.test(async key => {
      await key.wakeWith(ctx => {
        if (++ctx.state.count === 2) key.world.sim.jumpClock(-3_000)
        remind(ctx, 'bill', { in: DAY }, '')
      })
      await key.until('01-11 12')
      expect(key.attempts).toBe(1)
    }))

  test('a reminder with `at` that is not due is postponed', () =>
    Subscription.test(async key => {
      await key.wakeWith(ctx => remind(ctx, 'bill', { at: ctx.now() + DAY }, ''))
      await key.billsUntil('01-10 12')
      expect(await key.billsUntil('01-12 00')).toBe('01-11 12')
    }))

  test('a reminder with `in` keeps its due time when the key wakes, and is not set again when it wakes the key itself', () =>
    Subscription.test(async key => {
      await key.wakeWith({ in: DAY })
      await key.billsUntil('01-10 12')
      expect(await key.billsUntil('01-14 00')).toBe('01-11 00')
    }))

  test('one that fails keeps its pause', () =>
    Subscription.test(async key => {
      key.failsUntil = timeOf('01-11 03')
      await key.wakeWith({ in: DAY })
      expect(await key.billsUntil('01-11 12')).toBe('01-11 00')
      expect(key.attempts).toBeLessThan(20)
    }))

  test('the last time of a pattern runs', () =>
    Subscription.test(async key => {
      await key.wakeWith(cron('0 0 9 1 2 * 2001'))
      expect(await key.billsUntil('03-02 00')).toBe('02-01 09')
    }))

  test('an unchanged one costs no commit', () =>
    Subscription.test(async key => {
      await key.wakeWith(nine)
      const { commits } = key.world.sim.store
      await key.wakeWith(nine)
      expect(key.world.sim.store.commits).toBe(commits)
    }))

  test.each<[ReminderOptions, string]>([
    [null, ''],
    [{ at: timeOf('01-11 05') }, '01-11 05'],
  ])('a handler still replaces what is due, with %j', (when, bills) =>
    Subscription.test(async key => {
      key.failsUntil = timeOf('01-11 02')
      await key.wakeWith({ in: DAY })
      await key.until('01-11 01')
      await key.world.a.ask.set(when)
      expect(await key.billsUntil('01-11 12')).toBe(bills)
    }),
  )
})
