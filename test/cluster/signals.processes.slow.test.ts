// `leaveOnSignal` in real processes: the order of a shutdown, its deadline, and the exit code.
import { expect, onTestFinished, test } from 'vitest'
import type { Setup } from '../fixtures/signalled.ts'
import { forkForTest, ProcessCluster, type TestProcess } from '../harness/processes.ts'

type Started = { child: TestProcess; gateway: string; server: string }

async function start(setup: Setup = {}): Promise<Started> {
  const child = forkForTest(new URL('../fixtures/signalled.ts', import.meta.url), [setup], { quiet: true })
  return { ...(await child.find<Started>(message => typeof message === 'object')), child }
}
async function startNode(cluster: ProcessCluster, name: string, hangs = false): Promise<TestProcess> {
  const options = { name, listen: cluster.address(name), join: [cluster.address('a')], within: 60_000 }
  return (await start({ system: { node: options }, signal: { deadline: 600_000 }, hangs })).child
}
async function terminate(child: TestProcess): Promise<void> {
  child.signal('SIGTERM')
  await child.find(message => message === 'signalled')
}
const statusOf = async (url: string): Promise<number> => (await fetch(url)).status

test.each(['gateway', 'server'] as const)('a running request to a %s is answered before its actor stops', async to => {
  const { child, ...urls } = await start()
  const response = fetch(`${urls[to]}/desk/wait`)
  await child.find(message => message === 'waiting')
  await terminate(child)
  await expect.poll(() => statusOf(`${urls.gateway}/health.alive`).catch(() => 'closed')).toBe('closed')
  child.send('go on')
  expect(await (await response).json()).toBe('served')
  expect([await child.ended, child.stdout, child.stderr]).toEqual([0, 'stopped\nafter\n', ''])
})

test('during the delay it is alive and not ready, and Ctrl-C ends it at once', async () => {
  const { child, gateway } = await start({ signal: { deadline: 600_000, delay: 500_000 } })
  const checks = () => Promise.all(['ready', 'alive'].map(name => statusOf(`${gateway}/health.${name}`)))
  expect(await checks()).toEqual([200, 200])
  await terminate(child)
  expect(await checks()).toEqual([503, 200])
  const pressing = setInterval(() => child.signal('SIGINT'), 100)
  expect(await child.ended.finally(() => clearInterval(pressing))).toBe(130)
})

test('a request and a hook that hang are cut off and reported', async () => {
  const { child, server } = await start({ signal: { deadline: 600 }, hangs: true })
  fetch(server).catch(() => {})
  await child.find(message => message === 'waiting')
  await terminate(child)
  expect(await child.ended).toBe(1)
  expect(child.stderr).toMatch(/ending the requests has failed[^]*closing has failed/)
})

test.each([
  ['ask', 0, /^$/],
  ['spawn', 0, /^$/],
  ['throw', 1, /uncaught error: Error: a bug/],
] as const)('a late %s in the main module does not cut the shutdown short', async (meanwhile, code, logged) => {
  const { child } = await start({ meanwhile })
  await terminate(child)
  expect([await child.ended, child.stdout]).toEqual([code, 'stopped\nafter\n'])
  expect(child.stderr).toMatch(logged)
})

test('a node hands its actors over, and one that is expelled exits though its hook hangs', async () => {
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.end())
  const a = await startNode(cluster, 'a')
  const [b, c] = await Promise.all([startNode(cluster, 'b'), startNode(cluster, 'c', true)])
  c.signal('SIGSTOP')
  await expect.poll(() => a.stderr, { timeout: 60_000 }).toMatch(/node c .*down/)
  c.signal('SIGCONT')
  await terminate(b)
  await a.find(message => message === 'moved')
  expect([await b.ended, await c.ended, c.stdout]).toEqual([0, 1, 'stopped\nafter\n'])
})

test('a node does not warn of its actors when all other nodes are leaving too', async () => {
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.end())
  const a = await startNode(cluster, 'a')
  const b = await startNode(cluster, 'b')
  a.signal('SIGUSR2')
  await a.find(message => message === 'drained')
  await terminate(b)
  expect(await b.ended).toBe(0)
  expect(b.stderr).not.toContain('could not move')
})
