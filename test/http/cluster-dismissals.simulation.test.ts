// `api.dismiss` at one gateway, and the callers of the cluster's other gateways.
import { behavior, event, identity, type System } from '@troupe/actors'
import { door, gateway } from '@troupe/actors/http'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const user = identity<{ name: string; greet?: () => void }>('user')
const said = event<string>('said')
export const room = behavior(import.meta, {
  name: 'dismissing-room',
  state: () => ({}),
  handlers: { ping: () => 'pong' },
})

/** A class without a codec, which cannot be sent to another node. */
class Account {
  readonly name: string
  constructor(name: string) {
    this.name = name
  }
}

async function gatewayOn(cluster: SimulatedNodes, node: string, whoOf = (name: string) => ({ name })) {
  const system = cluster.system(node) as unknown as System
  const identify = ({ headers }: Request) => user(whoOf(headers.get('authorization')!))
  const doors = { room: door(await system.spawn(room), { calls: ['ping'], events: { said }, allow: user }) }
  const api = gateway(system, doors, { identify })
  const following = new Set<string>()
  for (const authorization of ['ann', 'bob']) {
    const response = await api.fetch(new Request('http://localhost/room/said', { headers: { authorization } }))
    following.add(authorization)
    void response.text().then(() => following.delete(authorization))
  }
  /** Begins a call whose body arrives only when the returned function is called. */
  const beginCall = (authorization: string): (() => Promise<number>) => {
    const { readable: body, writable } = new TransformStream()
    const response = api.fetch(
      new Request('http://localhost/room/ping', { method: 'POST', headers: { authorization }, body, duplex: 'half' }),
    )
    return () => writable.close().then(async () => (await response).status)
  }
  return { api, following, beginCall }
}
const isBob = ({ name }: { name: string }): boolean => name === 'bob'
const wait = (cluster: SimulatedNodes, ms: number): Promise<unknown> => cluster.system('a').sleep(ms)
const followers = (...all: { following: Set<string> }[]): string[] => all.map(({ following }) => [...following].join())

test("dismiss() ends the matching user's feeds and pending calls at all gateways, and those of no other user", () =>
  simulateNodes(1, async cluster => {
    const all = await Promise.all(['a', 'a', 'b', 'b', 'c'].map(node => gatewayOn(cluster, node)))
    const calls = ['bob', 'cy'].map(all[2]!.beginCall)
    await wait(cluster, 10)
    expect(await all[0]!.api.dismiss(user, isBob)).toEqual({ unreached: [] })
    await all[4]!.api.dismiss(user, () => false)
    expect(await Promise.all(calls.map(end => end()))).toEqual([401, 200])
    expect(followers(...all)).toEqual(all.map(() => 'ann'))
  }))

test('a node that is cut off for a while gets all calls of dismiss() when it is back', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [await gatewayOn(cluster, 'a'), await gatewayOn(cluster, 'b')]
    cluster.cut('a', 'b')
    const dismissals = [a.api.dismiss(user, () => false), a.api.dismiss(user, isBob)]
    await wait(cluster, 1_000)
    expect(followers(a, b)).toEqual(['ann', 'ann,bob'])
    cluster.mend('a', 'b')
    expect(await Promise.all(dismissals)).toEqual([{ unreached: [] }, { unreached: [] }])
    await wait(cluster, 10)
    expect(followers(b)).toEqual(['ann'])
  }))

test('dismiss() names a node that does not answer within 5 s, and still reaches it later', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [await gatewayOn(cluster, 'a'), await gatewayOn(cluster, 'b')]
    const unblock = cluster.block('b', 0)
    expect(await a.api.dismiss(user, isBob)).toEqual({ unreached: ['b'] })
    unblock()
    await wait(cluster, 1_000)
    expect(followers(b)).toEqual(['ann'])
  }))

test('dismiss() stops waiting for a node that is declared down', () =>
  simulateNodes(1, async cluster => {
    const a = await gatewayOn(cluster, 'a')
    cluster.cut('a', 'c')
    const dismissal = a.api.dismiss(user, isBob)
    await cluster.expel('c')
    expect(await dismissal).toEqual({ unreached: [] })
  }))

test('dismiss() reaches a node whose join the calling node learns of only later', () =>
  simulateNodes(1, async cluster => {
    const c = await gatewayOn(cluster, 'c')
    const unblock = cluster.block('c', 0)
    await cluster.join('d')
    const d = await gatewayOn(cluster, 'd')
    void c.api.dismiss(user, isBob)
    unblock()
    await wait(cluster, 2_000)
    expect(followers(d)).toEqual(['ann'])
  }))

test('if the predicate of dismiss() throws for a caller on another node, all callers of its kind there authenticate again', () =>
  simulateNodes(1, async cluster => {
    const b = await gatewayOn(cluster, 'b')
    const api = gateway(cluster.system('a') as unknown as System, {})
    expect(await api.dismiss(user, ({ greet }) => greet!() === undefined)).toEqual({ unreached: [] })
    await wait(cluster, 10)
    expect(followers(b)).toEqual([''])
  }))

test('if the identities of a node cannot be sent, all callers of their kind there authenticate again', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [await gatewayOn(cluster, 'a'), await gatewayOn(cluster, 'b', name => new Account(name))]
    expect(await a.api.dismiss(user, isBob)).toEqual({ unreached: [] })
    await wait(cluster, 10)
    expect(followers(a, b)).toEqual(['ann', ''])
  }))
