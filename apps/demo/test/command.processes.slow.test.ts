// The whole command, as a process of its own: what it prints, where, and its exit code. What is lost, fails or is
// interrupted in the midst of many flights is in interrupted.processes.long.test.ts.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  alone,
  type Ended,
  ended,
  fixture,
  namedPipe,
  realFlights,
  reduced,
  rowsOf,
  run,
  type Sabotage,
  someFlights,
  start,
} from './fixtures/demo-process.ts'

let folder: string
let some: string
const SOME = 5_000
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'demo-'))
  some = someFlights(folder, SOME)
})
afterAll(() => rm(folder, { recursive: true }))

describe('--journeys', () => {
  test('prints both times and its verdict', async () => {
    const { code, stdout, stderr } = await run('--journeys', '--threads', '2', '--input', some)
    expect([code, stderr]).toEqual([0, ''])
    expect(stdout).toMatch(/^1 thread +[\d.]+ s .*\n2 threads +[\d.]+ s [^]*^Verified: /m)
  })

  test('of one flight a day: the mean journey is its hour, and the mean wait for it', async () => {
    const file = join(folder, 'one-flight.csv')
    await writeFile(file, 'date,delay,distance,origin,destination\n2001/01/31 08:00,0,120,ORD,MSN\n')
    const { stdout } = await run('--journeys', '--json', '--threads', '2', '--input', file)
    expect(JSON.parse(stdout)).toMatchObject({
      journeys: 96,
      verified: true,
      airports: { ORD: { reaches: 1, meanMinutes: 60 + 705 }, MSN: { reaches: 0 } },
    })
  })
})

describe('figures', () => {
  const said = (flights: number): object => ({ flights, seconds: expect.any(Number) as number, verified: true })

  test('of the real flights, over the default threads', async () => {
    const { code, stdout, stderr } = await run('--json')
    expect(stderr).toBe('')
    expect(code).toBe(0)
    expect(stdout.trimEnd()).not.toContain('\n')
    const all = JSON.parse(stdout) as object
    expect(Object.keys(all)).toEqual(['flights', 'seconds', 'verified', 'airports'])
    expect(all).toEqual({ ...said(20_000), airports: reduced(rowsOf(realFlights)) })
  })

  test('on the main thread, twice', async () => {
    const { code, stdout, stderr } = await alone('--json', '--repeat', '2', '--input', some)
    expect([code, stderr]).toEqual([0, ''])
    const rows = rowsOf(some)
    expect(JSON.parse(stdout)).toEqual({ ...said(2 * SOME), airports: reduced([...rows, ...rows]) })
  })

  test('while airports move', async () => {
    const { code, stdout, stderr } = await run('--json', '--moves', '300', '--threads', '2', '--input', some)
    expect([code, stderr]).toEqual([0, ''])
    const all = JSON.parse(stdout) as object
    expect(Object.keys(all)).toEqual(['flights', 'seconds', 'verified', 'airports', 'moves'])
    const pause = { p50: expect.any(Number) as number, p99: expect.any(Number) as number }
    expect(all).toEqual({
      ...said(SOME),
      airports: reduced(rowsOf(some)),
      moves: { wanted: 300, done: 300, failed: {}, pause },
    })
  })

  test('of a CSV file, worked out by hand', async () => {
    const { stdout } = await alone('--json', '--input', fixture('flights.csv'))
    expect((JSON.parse(stdout) as { airports: unknown }).airports).toEqual({
      DTW: { departed: 1, landed: 2, delayTotal: -13, longestDelay: -4, busiestHour: 0 },
      GSO: { departed: 0, landed: 1, delayTotal: 1000, longestDelay: 1000, busiestHour: null },
      LAS: { departed: 4, landed: 2, delayTotal: 12, longestDelay: 12, busiestHour: 9 },
      PHX: { departed: 0, landed: 1, delayTotal: 90, longestDelay: 90, busiestHour: null },
      ZZZ: { departed: 1, landed: 0, delayTotal: 0, longestDelay: 0, busiestHour: 23 },
    })
  })

  test('of the same file as a spreadsheet in Germany saves it', async () => {
    const clean = await readFile(fixture('flights.csv'), 'utf8')
    const rows = clean
      .replace(/^(\d{4}).(\d\d).(\d\d)/gm, '$3.$2.$1')
      .replace('1750', '1.750')
      .replace(/,(?=\S)/g, ';')
      .replaceAll('\n', '\r\n')
    const file = join(folder, 'german.csv')
    await writeFile(file, `\ufeffFlüge im Januar;;;;;\r\n;;;;;\r\n${rows}Summe;1107;4178;;;\r\n`)
    const [expected, { stdout }] = await Promise.all([
      alone('--json', '--input', fixture('flights.csv')),
      alone('--json', '--input', file, '--decimal', 'comma'),
    ])
    const airports = (text: string) => (JSON.parse(text) as { airports: unknown }).airports
    expect(airports(stdout)).toEqual(airports(expected.stdout))
  })

  test('of a pipe, which can be read but once', async () => {
    const pipe = namedPipe(folder)
    const [{ stdout }] = await Promise.all([
      alone('--json', '--input', pipe, '--repeat', '2'),
      writeFile(pipe, await readFile(fixture('flights.csv'))),
    ])
    expect(JSON.parse(stdout)).toMatchObject({ flights: 12, verified: true })
  })
})

test('for people: plain lines of at most 80 columns when piped', async () => {
  const { code, stdout, stderr } = await run('--input', fixture('flights.csv'), '--threads', '1')
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout.replace(/in [\d.]+ s, [\d,]+ a second/, 'in … s')).toBe(
    [
      'Replaying flights.csv over 1 thread',
      '',
      'code  airport               city        departed  landed   delay  longest   peak',
      'LAS   McCarran              Las Vegas          4       2     6.0       12  09:00',
      'DTW   Detroit Metropolita…  Detroit            1       2    -6.5       -4  00:00',
      'GSO   Piedmont Triad        Greensboro         0       1  1000.0    1,000      –',
      'PHX   Phoenix Sky Harbor    Phoenix            0       1    90.0       90      –',
      'ZZZ                                            1       0       –        –  23:00',
      '',
      'Delays in minutes, the mean and the longest; peak: the hour of most departures.',
      'Times and rates of the replay include loading its code and its file.',
      '',
      '6 flights landed at 5 airports in … s.',
      'Verified: all 25 figures equal a plain single-threaded reduce of the file.',
      '',
    ].join('\n'),
  )
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
})

test('a thread that is lost half-way is told of, and what came back', async () => {
  const { code, stdout, stderr } = await run('--kill-thread', '--input', fixture('flights.csv'), '--threads', '2')
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout).toMatch(
    /\nThread 2 was lost half-way; thread 3 took its place after \d+ ms,\nand 2 airports came back/,
  )
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
})

test('moves are told in a line of their own', async () => {
  const { code, stdout, stderr } = await run('--input', fixture('flights.csv'), '--moves', '100')
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout.replace(/\d+\.\d\d ms/g, '… ms')).toContain(
    '\n100 moves between threads: a pause of … ms (p50), … ms (p99).\nVerified: all 25 figures',
  )
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
})

describe('what is not as it should be has exit code 1', () => {
  const miscount: Sabotage = ['reference.ts', 'landed: landings * times,', 'landed: landings * times + 1,']

  test('a figure that differs is listed', async () => {
    const { code, stdout, stderr } = await ended(start(['--threads', '0', '--input', fixture('flights.csv')], miscount))
    expect([code, stderr]).toEqual([1, ''])
    expect(stdout).toContain(
      'NOT verified. 5 figures differ from the plain reduce:\n  DTW landed: 2 by the actors, 3 by',
    )
  })

  test('with --json it is listed on standard error', async () => {
    const { code, stdout, stderr } = await ended(
      start(['--threads', '0', '--json', '--input', fixture('flights.csv')], miscount),
    )
    expect(code).toBe(1)
    expect(JSON.parse(stdout)).toMatchObject({ flights: 6, verified: false })
    expect(stderr).toMatch(/^demo: 5 figures differ from the plain reduce:\n( {2}.*\n){5}$/)
  })

  test('an airport that fails is named', async () => {
    const fog: Sabotage = ['figures.ts', 'counts.landed++', 'if (counts.landed++ === 200) throw new Error("fog")']
    const { code, stdout, stderr } = await ended(start(['--json', '--threads', '0', '--input', some], fog))
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toMatch(/^demo: (ORD|DFW) failed at land\nError: fog\n/)
  })

  test('a thread that ends is named', async () => {
    const end: Sabotage = ['figures.ts', 'counts.landed++', 'if (counts.landed++ === 200) process.exit(7)']
    const { code, stdout, stderr } = await ended(start(['--json', '--threads', '1', '--input', some], end))
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toMatch(/^demo: .*thread 1 has ended.*\n$/)
  })
})

describe('what the user can get wrong ends with one line and exit code 2', () => {
  const refused = (line: string): Ended => ({ code: 2, stdout: '', stderr: `demo: ${line}\n` })

  test('an option', async () => {
    const line = "--repeat must be a whole number from 1 to 1000000, not 'often'"
    expect(await run('--repeat', 'often')).toEqual(refused(line))
  })
  test('a missing file', async () => {
    expect(await run('--json', '--input', '/no/such/file')).toEqual(refused('/no/such/file: no such file'))
  })
  test('a directory', async () => {
    expect(await alone('--input', folder)).toEqual(refused(`${folder}: is a directory, not a file`))
  })
  test('the first row', async () => {
    const file = join(folder, 'first.json')
    await writeFile(file, '[{"date":"2001/02/31 10:00"}]')
    const what = "'2001/02/31 10:00' is not a date and time such as 2001/01/31 17:05"
    expect(await alone('--input', file)).toEqual(refused(`${file}: row 1, column date: ${what}`))
  })
  test('a date that has two readings, until an option says which', async () => {
    const file = join(folder, 'dates.csv')
    await writeFile(file, 'date,delay,distance,origin,destination\n03/04/2001 17:05,5,337,LAX,SFO\n')
    const what = "'03/04/2001 17:05' may begin with the day or the month; say --dates day-first or --dates month-first"
    expect(await alone('--json', '--input', file)).toEqual(refused(`${file}: row 1, column date: ${what}`))
    const { code, stdout } = await alone('--json', '--input', file, '--dates', 'day-first')
    expect([code, JSON.parse(stdout)]).toMatchObject([0, { airports: { LAX: { busiestHour: 17 } } }])
  })
  test('a file cut off, when most of its flights have been fed already', async () => {
    const file = join(folder, 'cut.json')
    const whole = await readFile(some, 'utf8')
    await writeFile(file, whole.slice(0, whole.lastIndexOf('"')))
    const cut = refused(`${file}: row ${SOME}: the file ends before the array does`)
    expect(await run('--json', '--input', file)).toEqual(cut)
    const { code, stderr } = await alone('--input', file)
    expect({ code, stderr }).toEqual({ code: cut.code, stderr: cut.stderr })
  })
})

test('--help', async () => {
  const { code, stdout, stderr } = await run('--', '--help')
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout).toContain('Usage: pnpm demo [options]')
})

test('Ctrl-C ends with what there was so far, unverified, and exit code 130', async () => {
  const child = start(['--repeat', '1000000'])
  child.stdout!.once('data', () => child.kill('SIGINT')) // the heading: flights are on their way
  const { code, stdout, stderr } = await ended(child)
  expect([code, stderr]).toEqual([130, ''])
  expect(stdout).toContain('Interrupted: these figures are partial, and not verified.')
  expect(stdout).not.toContain('Verified')
})

test('whoever reads the output may stop reading', async () => {
  const child = start(['--input', some])
  child.stdout!.destroy()
  const errors = text(child.stderr!)
  await new Promise(resolve => child.once('close', resolve))
  expect(await errors).toBe('')
})
