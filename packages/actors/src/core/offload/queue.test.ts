// Who runs, who waits, and who is turned away. The pool here is one that ends a run when the test says so.
import { describe, expect, test } from 'vitest'
import { MailboxFull } from '../errors.ts'
import { type Job, type JobOutcome, MAX_UNDELIVERED_PROGRESS_VALUES } from './job.ts'
import { defaultLimits } from '../platform.ts'
import { type JobClient, RunQueue, type Submission } from './queue.ts'

const outcome: JobOutcome = { kind: 'value', value: 5 }
const job = (name: string, bytes = 0): Job => ({
  url: '',
  name,
  args: [],
  single: false,
  bytes,
  expiresAt: Infinity,
})

function pool(width: number, limits = defaultLimits, lookahead = 0) {
  /** The jobs that the pool has been given. */
  const running = new Map<string, Pick<JobClient, 'resolve' | 'reject'>>()
  const memory = { isShort: true, checks: 0 }
  const submit = ({ name }: Job, client: JobClient): Submission => {
    const reject = (error: unknown): void => (running.delete(name), client.reject(error))
    running.set(name, { resolve: outcome => (running.delete(name), client.resolve(outcome)), reject })
    return { withdraw: () => [...running.keys()].indexOf(name) >= width && running.delete(name), cancel: reject }
  }
  const offloading = { width, lookahead, submit, isMemoryShort: () => (memory.checks++, memory.isShort) }
  const timers: (() => void)[] = []
  const later = (_ms: number, run: () => void) => (timers.push(run), () => void timers.pop())
  const core = { limits, later, platform: { now: () => 0 } }
  const queue = new RunQueue(offloading, limits, undefined as never, core as never)
  const add = (name: string, bytes = 0) => {
    const { promise, resolve, reject } = Promise.withResolvers<JobOutcome>()
    return Object.assign(queue.add(job(name, bytes), { resolve, reject, progress: () => undefined }), {
      outcome: promise,
    })
  }
  const run = (name: string, bytes = 0) => add(name, bytes).outcome
  /** All that can go on has gone on. */
  const settled = async (): Promise<string[]> => {
    await new Promise(setImmediate)
    return [...running.keys()]
  }
  const end = (name: string): void => running.get(name)!.resolve(outcome)
  return { queue, add, run, end, settled, running, memory, timers }
}

test('while a run() waits for its progress listener, another run starts at once if it has no listeners, and otherwise only once all runs have stayed paused for a second', async () => {
  const { queue, run, end, settled, timers } = pool(1, defaultLimits, 8)
  const client = { resolve() {}, reject() {}, progress: () => new Promise(() => {}) }
  const [first] = ['a', 'b', 'c'].map(name => queue.add({ ...job(name), hasListeners: true }, client))
  void run('plain')
  for (let value = 0; value < MAX_UNDELIVERED_PROGRESS_VALUES; value++) void first!.progress(0, outcome)
  expect(await settled()).toEqual(['a', 'plain'])
  end('plain')
  expect(await settled()).toEqual(['a'])
  timers.pop()!()
  expect(await settled()).toEqual(['a', 'c'])
  end('a')
  expect(queue.counts).toEqual({ running: 1, waiting: 1 })
})

test('as many run as there are threads; the others follow in the order in which they came', async () => {
  const { run, end, settled } = pool(2)
  const runs = ['a', 'b', 'c', 'd', 'e'].map(name => run(name))
  expect(await settled()).toEqual(['a', 'b'])
  end('b')
  expect(await settled()).toEqual(['a', 'c'])
  end('a')
  end('c')
  expect(await settled()).toEqual(['d', 'e'])
  end('e')
  end('d')
  expect(await Promise.all(runs)).toEqual(Array.from(runs, () => outcome))
  const last = run('f')
  expect(await settled()).toEqual(['f'])
  end('f')
  await last
})

test('a run that fails makes room like any other', async () => {
  const { run, running, end, settled } = pool(1)
  const [first, second] = [run('a'), run('b')]
  await settled()
  running.get('a')!.reject(new Error('lost'))
  await expect(first).rejects.toThrow('lost')
  expect(await settled()).toEqual(['b'])
  end('b')
  await second
})

describe('a run that is ended', () => {
  test.each([
    ['first', 'b'],
    ['in the middle', 'c'],
    ['last', 'd'],
  ])('never starts when it waits (%s)', async (_, name) => {
    const { add, end, settled } = pool(1)
    const names = ['a', 'b', 'c', 'd']
    const runs = names.map(each => add(each))
    await settled()
    const ended = runs[names.indexOf(name)]!
    ended.cancel(new Error('no more'))
    ended.cancel(new Error('again'))
    await expect(ended.outcome).rejects.toThrow('no more')
    const order: string[] = []
    for (let [next] = await settled(); next !== undefined; [next] = await settled()) {
      order.push(next)
      end(next)
    }
    expect(order).toEqual(names.filter(each => each !== name))
    await Promise.allSettled(runs.map(run => run.outcome))
  })

  test('makes room when it is under way', async () => {
    const { add, run, settled, end } = pool(1)
    const [first, second] = [add('a'), run('b')]
    await settled()
    first.cancel(new Error('no more'))
    await expect(first.outcome).rejects.toThrow('no more')
    expect(await settled()).toEqual(['b'])
    end('b')
    await second
    first.cancel(new Error('too late'))
    expect(await settled()).toEqual([])
  })
})

describe('at the limit', () => {
  test.each([
    [
      'of runs',
      { ...defaultLimits, capacity: 2 },
      /^run 'd': 2 runs wait for a thread already; start fewer at a time$/,
    ],
    ['of memory', { ...defaultLimits, bytes: 25 }, /^run 'd': memory is short, and 20 bytes of arguments wait/],
  ])('%s, the new one is refused, and those that wait are not', async (_, limits, full) => {
    const { run, end, settled } = pool(1, limits)
    const runs = ['a', 'b', 'c'].map(name => run(name, 10))
    expect(() => run('d', 10)).toThrow(MailboxFull)
    expect(() => run('d', 10)).toThrow(full)
    for (const name of ['a', 'b']) {
      expect(await settled()).toEqual([name])
      end(name)
    }
    await settled()
    const later = run('d', 10)
    for (const name of ['c', 'd']) {
      expect(await settled()).toEqual([name])
      end(name)
    }
    await Promise.all([...runs, later])
  })

  test('arguments wait as long as memory lasts, which is measured once for each step', () => {
    const { add, memory } = pool(1, { ...defaultLimits, bytes: 100 })
    memory.isShort = false
    for (let n = 0; n <= 110; n++) add(`${n}`, 10)
    expect(memory.checks).toBe(10)
    memory.isShort = true
    expect(() => add('more', 101)).toThrow(MailboxFull)
  })

  test('runs beyond 65,536 wait as long as memory lasts', () => {
    const { add, memory } = pool(1)
    for (let n = 0; n <= 65_536; n++) add('small')
    expect(() => add('more')).toThrow('memory is short, and 65536 runs wait')
    Object.assign(memory, { isShort: false, checks: 0 })
    for (let n = 0; n < 10_000; n++) add('small')
    expect(memory.checks).toBe(3)
  })

  test('one alone may always wait, and what was ended counts no longer', async () => {
    const { add, run, end, settled } = pool(1, { ...defaultLimits, bytes: 25 })
    const [first, large] = [run('a', 10), add('b', 1000)]
    expect(() => run('c', 1)).toThrow(MailboxFull)
    large.cancel(new Error('no more'))
    await expect(large.outcome).rejects.toThrow('no more')
    const small = run('c', 1)
    for (const name of ['a', 'c']) {
      expect(await settled()).toEqual([name])
      end(name)
    }
    await Promise.all([first, small])
  })
})

describe('the lookahead', () => {
  test('gives the pool the next runs, which still count as waiting', async () => {
    const { queue, add, end, settled } = pool(1, defaultLimits, 2)
    const runs = ['a', 'b', 'c', 'd', 'e'].map(name => add(name))
    expect([await settled(), queue.counts]).toEqual([['a', 'b', 'c'], { running: 1, waiting: 4 }])
    end('b')
    expect([await settled(), queue.counts]).toEqual([['a', 'c', 'd'], { running: 1, waiting: 3 }])
    runs[2]!.cancel(new Error('no more'))
    await expect(runs[2]!.outcome).rejects.toThrow('no more')
    expect(await settled()).toEqual(['a', 'd', 'e'])
  })

  test('stops before a run that may have to be refused', async () => {
    const { queue, add, end, settled } = pool(1, defaultLimits, 3)
    const runs = ['a', 'b', 'c', 'd'].map(name => add(name))
    queue.setPatience(runs[2]!, { waitedMs: 20, timeoutMs: 100, hasBegun: false })
    expect(await settled()).toEqual(['a', 'b'])
    end('a')
    expect(await settled()).toEqual(['b'])
    end('b')
    expect(await settled()).toEqual(['c', 'd'])
  })
})
