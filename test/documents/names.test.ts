// Pages that list things of the source list all of them, and nothing that is not there: errors, rooms and files.
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as actors from '@troupe/actors'
import { expect, test } from 'vitest'
import { root } from '../harness/run.ts'
import * as house from '../tools/house.ts'

const read = (file: string): string => readFileSync(join(root, file), 'utf8')

test('docs/reference/errors.md names every error class with its code', () => {
  const rows = new Set(
    [...read('docs/reference/errors.md').matchAll(/^\| `(\w+)` \| `([\w-]+)` \|/gm)].map(row => row.slice(1).join(' ')),
  )
  const classes = Object.entries(actors).filter(
    ([, value]) => typeof value === 'function' && value.prototype instanceof actors.TroupeError,
  ) as unknown as [string, new (text: string) => actors.TroupeError][]
  expect(classes.length).toBeGreaterThan(15)
  const fixed = classes.filter(([name]) => name !== 'Refusal') // whose code is the user's own
  expect([...rows].toSorted()).toEqual(fixed.map(([name, Class]) => `${name} ${new Class('x').code}`).toSorted())
})

test('ARCHITECTURE.md maps every room, in the order of ROOMS', () => {
  const rooms = [...read('ARCHITECTURE.md').matchAll(/^\| `([\w/]+)`/gm)].map(([, room]) => room!.replace(/\/$/, ''))
  const order = house.rooms.filter(room => room !== 'index')
  expect(rooms.filter(room => order.includes(room))).toEqual(order)
})

test('test/README.md names every folder of tests, and only what exists', () => {
  const named = Array.from(read('test/README.md').matchAll(/`([^`\n]+)`/g), ([, name]) => name!)
  const folders = globSync('*/*.ts', { cwd: join(root, 'test') }).map(file => `${dirname(file)}/`)
  expect([...new Set(folders)].filter(folder => !named.includes(folder))).toEqual([])
  const isMissing = (name: string) =>
    globSync([`test/${name}`, `packages/actors/test/${name}`], { cwd: root }).length === 0
  expect(named.filter(name => /[*/]$/.test(name) && isMissing(name))).toEqual([])
})

// ── pages for those who change the code ─────────────────────────────────────────────────────────────────────────
const inside = globSync(['ARCHITECTURE.md', 'DECISIONS.md', 'packages/*/{src,test}/**/README.md'], {
  cwd: root,
})
const sources = ['', 'packages/actors/src/', 'packages/ring/src/', 'packages/paxos/src/', 'packages/lock/src/']

test('there are such pages', () => expect(inside.length).toBeGreaterThan(20))
test.each(inside)('%s names no file that is not there', file => {
  const named = [...read(file).matchAll(/`([\w./-]+\.ts)`/g)].map(([, name]) => name!)
  const folders = [`${dirname(file)}/`, ...sources]
  expect(named.filter(name => !folders.some(folder => existsSync(join(root, folder, name))))).toEqual([])
})
