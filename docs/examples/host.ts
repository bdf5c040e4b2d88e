// `perKey(behavior, group, { maxKeys })`: a host with one actor for each key, spread over the nodes by a hash ring.
import { node, refusal } from '@troupe/actors'
import { keyedHost } from '@troupe/actors/hosting'
import { ring } from '@troupe/ring'

const ROUTERS = Array.from({ length: 16 }, (_, index) => `router ${index}`)
export const TooManyKeys = refusal<string>('too-many-keys')

/** Each node may spawn the result: all get the same group. `maxKeys` limits the actors of each router. */
export const perKey = keyedHost<{ maxKeys?: number }>(import.meta, {
  name: 'per key',
  routers: () => ROUTERS,
  place(router, nodes) {
    if (nodes.length === 1) return undefined // also outside a cluster
    // A node with more threads gets more routers.
    return node(ring(nodes.map(({ name, threads }) => ({ id: name, weight: threads.length }))).owner(router))
  },
  admit(key, _call, awake, { maxKeys = Infinity }) {
    if (!awake.has(key) && awake.size >= maxKeys) throw TooManyKeys(key)
  },
  idempotencyKeys: true,
})

// ── The host ends here. A program uses it like any other. ──
import { behavior, createSystem, takes } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { anyone, door, gateway } from '@troupe/actors/http'
import * as z from 'zod'

export const note = behavior(import.meta, {
  name: 'note',
  state: () => ({ lines: [] as string[] }),
  handlers: { write: takes(z.string(), (ctx, line) => ctx.state.lines.push(line)) },
})

const system = await createSystem({ threads: 2 })
const diary = await system.spawn(perKey(note, 'diary'))
const once = diary.at('monday').with({ idempotencyKey: 'weather' })
console.log(await once.ask.write('rain'), await once.ask.write('rain'))

const api = gateway(system, { diary: door(diary, { calls: ['write'], allow: anyone }) })
const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '"sun"' }
console.log(await (await api.fetch(new Request('http://localhost/diary/monday/write', post))).json())

const { actors } = await (await inspect(system)).view('actors')
console.log(actors.map(({ label }) => label))
await system.close()

/* prints
1 1
2
[ 'diary/monday' ]
*/
