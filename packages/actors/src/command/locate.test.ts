// The command finds the system that the user means, or asks. It sends a local token nowhere else.
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { RunningDashboard } from '../dashboard/running.ts'
import { locate, peersOf, type Wanted } from './locate.ts'

const [SHOP, BLOG] = [join('/', 'shop'), join('/', 'blog')]
function running(pid: number, cwd: string, node = 'local'): RunningDashboard {
  return {
    pid,
    cwd,
    node,
    cluster: 'troupe',
    system: String(pid),
    allowsActions: false,
    allowsState: false,
    url: `http://127.0.0.1:${pid}/`,
    token: `token-${pid}`,
    startedAt: 0,
    program: 'main.ts',
  }
}
const wanted = (fields: Partial<Wanted>): Wanted => ({
  url: undefined,
  token: undefined,
  pid: undefined,
  cwd: '/',
  worksOn: () => true,
  ...fields,
})
const [shop, blog] = [running(4001, SHOP), running(4002, BLOG)]

test('of several systems, the one of the current project is meant', () => {
  expect(locate(wanted({ cwd: join(BLOG, 'src') }), [shop, blog])).toBe(blog)
  expect(locate(wanted({ cwd: BLOG, pid: 4001 }), [shop, blog])).toBe(shop)
  expect(locate(wanted({ cwd: BLOG }), [shop])).toBe(shop)
})

test('the command does not guess between two systems', () => {
  expect(() => locate(wanted({ cwd: `${SHOP}ping` }), [shop, blog])).toThrow(/--pid 4001 .*\n--pid 4002 /)
  expect(() => locate(wanted({ cwd: SHOP }), [shop, running(4003, SHOP)])).toThrow('several systems')
})

test('any node of one cluster will do', () => {
  const nodes = [running(4001, SHOP, 'a'), running(4002, SHOP, 'b')]
  expect(locate(wanted({}), nodes)).toBe(nodes[0])
})

test('a command that only some nodes can carry out goes to one of them, unless the user has chosen', () => {
  const nodes = [running(4001, SHOP, 'a'), running(4002, SHOP, 'b')]
  const worksOn = (node: string): boolean => node !== 'a'
  expect(locate(wanted({ worksOn }), nodes)).toBe(nodes[1])
  expect(locate(wanted({ worksOn, pid: 4001 }), nodes)).toBe(nodes[0])
})

test('only a node of the same cluster can stand for a dashboard', () => {
  const [a, b] = [running(4001, SHOP, 'a'), running(4002, SHOP, 'b')]
  const others = [running(4003, BLOG, 'c'), { ...running(4004, SHOP, 'd'), cluster: 'staging' }, running(4005, SHOP)]
  expect(peersOf(a, wanted({}), [b, ...others])).toEqual([b])
  expect(peersOf(shop, wanted({}), [b, ...others])).toEqual([])
})

test('of two dashboards of one system, the one that allows more is taken', () => {
  const forOperators = { ...shop, url: 'http://127.0.0.1:5001/', allowsActions: true }
  expect(locate(wanted({}), [shop, forOperators])).toBe(forOperators)
  expect(locate(wanted({ pid: 4001 }), [blog, shop, forOperators])).toBe(forOperators)
})

test('two systems of one process are told apart by their URLs', () => {
  const second = { ...shop, url: 'http://127.0.0.1:5001/', system: 'second' }
  expect(() => locate(wanted({ pid: 4001 }), [shop, second])).toThrow(/--url \S+:4001\/ .*\n--url \S+:5001\/ /)
})

test('a local token goes only to its own dashboard', () => {
  expect(locate(wanted({ url: 'http://127.0.0.1:4001' }), [shop]).token).toBe('token-4001')
  expect(() => locate(wanted({ url: 'http://127.0.0.1:4002' }), [shop])).toThrow('needs its token')
  expect(locate(wanted({ url: 'http://127.0.0.1:4002/#token=linked', token: 'other' }), [shop]).token).toBe('linked')
})
