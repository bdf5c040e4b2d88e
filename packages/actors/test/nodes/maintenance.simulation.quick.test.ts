// How a system combines the answers of several data hosts. The workspace's tests of the command have the real hosts.
import { afterEach, expect, test } from 'vitest'
import { type DataHost, dataHosts, declareDataHost } from '../../src/hosting/nodes/data-hosts.ts'
import { InvalidCall, type ReplicaProgress, SystemClosed } from '../../src/index.ts'
import { simulate, simulateNodes } from '../../src/testing/index.ts'

afterEach(() => dataHosts.clear())

/** Declares a host with two replicas on each node, and on the node 'gone'. */
function declareHost(more: Partial<DataHost> = {}): void {
  declareDataHost({
    name: `host ${dataHosts.size}`,
    stopObstacles: async () => [],
    checkDecommission: async (_, node) => (node === 'gone' ? 2 : undefined),
    async decommission(_, _node, { onProgress }) {
      onProgress?.({ moved: 1, remaining: 1 })
      return 2
    },
    ...more,
  })
}

test('canStop waits for obstacles to end, and does not pass if a host fails', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const freeAt = a.now() + 5_000
    declareHost({ stopObstacles: async (_, node) => (a.now() < freeAt ? [`${node} is needed`] : []) })
    expect(await a.canStop()).toEqual({ ok: false, reasons: ['a is needed'] })
    expect(await a.canStop('b', { wait: 1_000 })).toEqual({ ok: false, reasons: ['b is needed'] })
    expect(await a.canStop('b', { wait: Infinity })).toEqual({ ok: true, reasons: [] })
    declareHost({ stopObstacles: () => Promise.reject(new Error('no answer')) })
    expect(await a.canStop('b')).toEqual({ ok: false, reasons: [expect.stringContaining('no answer')] })
  }))

test('canStop and decommission tell a mistyped name from a node that is gone', () =>
  simulateNodes(1, async cluster => {
    const logged: string[] = []
    const a = cluster.system('a').on('log', ({ text }) => logged.push(text))
    declareHost()
    expect((await a.canStop('gone')).ok).toBe(true)
    expect(await a.decommission('gone')).toEqual({ moved: 2 })
    expect(await a.decommission('bb')).toEqual({ moved: 0, unknown: true })
    expect(logged).toEqual([expect.stringContaining("knows no node 'bb'")])
    declareHost({ checkDecommission: () => Promise.reject(new Error('c is silent')) })
    expect(await a.canStop('bb')).toEqual({ ok: false, reasons: logged })
  }))

test('decommission adds up the progress of all hosts, and moves nothing if one refuses', () =>
  simulateNodes(1, async cluster => {
    const seen: number[] = []
    const onProgress = ({ moved }: ReplicaProgress): void => void seen.push(moved)
    declareHost()
    declareHost()
    expect(await cluster.system('a').decommission('b', { onProgress })).toEqual({ moved: 4 })
    declareHost({ checkDecommission: () => Promise.reject(new Error('too few nodes')) })
    await expect(cluster.system('a').decommission('b', { onProgress })).rejects.toThrow('too few nodes')
    expect(seen).toEqual([1, 3])
  }))

test('the progress of a decommission counts down once, over all hosts', () =>
  simulateNodes(1, async cluster => {
    const seen: number[] = []
    const decommission: DataHost['decommission'] = async (_, _node, { onProgress }) => {
      for (const [moved, remaining] of [2, 1, 2, 0].entries()) onProgress?.({ moved, remaining })
      return 3
    }
    declareHost({ decommission })
    declareHost({ decommission })
    await cluster.system('a').decommission('gone', { onProgress: ({ remaining }) => seen.push(remaining) })
    expect(seen).toEqual([4, 3, 3, 2, 1, 1, 0])
  }))

test('changes from several nodes run one at a time, and go on when the node of one is lost', () =>
  simulateNodes(1, async cluster => {
    const [a, b, c] = [cluster.system('a'), cluster.system('b'), cluster.system('c')]
    const [steps, logged]: [string[], string[]] = [[], []]
    b.on('log', ({ text }) => logged.push(text))
    const work = async (name: string): Promise<number> => {
      steps.push(name)
      await (name === 'c' ? new Promise(() => {}) : a.sleep(2_000))
      steps.push(name)
      return 0
    }
    declareHost({ decommission: (_, node) => work(node), rebalance: () => work('rebalance') })
    await a.drain()
    c.decommission('c').catch(() => {})
    await a.sleep(1_000)
    await expect(a.acceptLoss('b')).rejects.toThrow('under way (decommission c, on node c); try again')
    const waiting = [a.decommission('gone'), b.rebalanceReplicas()]
    await a.sleep(1_000)
    c.crash()
    await Promise.all(waiting)
    expect(steps.join()).toMatch(/^c,(gone,gone,rebalance,rebalance|rebalance,rebalance,gone,gone)$/)
    expect(logged).toContain('it waits, as another change of machines is under way (decommission c, on node c)')
  }))

test('rebalanceReplicas rejects with the reason of its signal, and with SystemClosed at a close', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    declareHost({ rebalance: () => new Promise(() => {}) })
    await expect(a.rebalanceReplicas({ signal: AbortSignal.abort(new Error('enough')) })).rejects.toThrow('enough')
    await Promise.all([expect(a.rebalanceReplicas()).rejects.toThrow(SystemClosed), a.close()])
  }))

test('the operations on nodes reject wrong arguments, and only canStop() works outside a cluster', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    await expect(a.canStop({ wait: 1 } as never)).rejects.toThrow(InvalidCall)
    await expect(a.canStop('a', { wait: NaN })).rejects.toThrow(InvalidCall)
    await expect(a.decommission('b', { progress: () => {} } as never)).rejects.toThrow(InvalidCall)
    await expect(a.acceptLoss(undefined as never)).rejects.toThrow(InvalidCall)
  })
  await simulate(1, async sim => {
    expect((await sim.canStop()).ok).toBe(true)
    await expect(sim.canStop('a')).rejects.toThrow('not a node')
    await expect(sim.rebalanceReplicas()).rejects.toThrow('not a node')
  })
})

test('if copies outlast the deadline, leave returns keepDisk in time, and leaveOnSignal exits with 1', () =>
  simulateNodes(1, async cluster => {
    const [a, b, c] = [cluster.system('a'), cluster.system('b'), cluster.system('c')]
    const logged: string[] = []
    for (const system of [b, c]) system.on('log', ({ level, text }) => logged.push(`${level}: ${text}`))
    declareHost({ finishCopies: (_, ms) => a.sleep(ms).then(() => 'keep the disk') })
    const startedAt = a.now()
    expect(await c.leave({ deadline: 9_000 })).toMatchObject({ keepDisk: 'keep the disk' })
    expect(a.now() - startedAt).toSatisfy(ms => ms >= 6_000 && ms < 9_000)
    await b.leaveOnSignal()
    expect(await b.sigterm()).toBe(1)
    expect(logged).toEqual(['error: keep the disk', 'error: keep the disk'])
  }))
