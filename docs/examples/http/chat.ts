// Chat rooms for members, one for each key, that show who is here. A room knows who speaks from the gateway, not from
// what a page says. It decides itself who may enter, as only it knows its members.
import { behavior, createSystem, event, identity, refusal, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway, serve } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import { z } from 'zod'

export const NoMember = refusal('forbidden', 'this room is for members')
export const user = identity<{ name: string }>('user')
export const said = event<{ from: string; text: string }>('said')

export const room = behavior(import.meta, {
  name: 'room',
  state: (members: string[]) => new Set(members),
  handlers: {
    enter(ctx) {
      if (!ctx.state.has(user.of(ctx).name)) throw NoMember()
    },
    say: takes(z.string().trim().min(1).max(500), (ctx, text) => said.emit(ctx, { from: user.of(ctx).name, text })),
    here: ctx => user.here(ctx).map(({ name }) => name),
    ban: takes(z.string(), (ctx, name) => {
      ctx.state.delete(name)
      user.dismiss(ctx, who => who.name === name)
    }),
  },
  options: { enter: { readonly: true }, here: { readonly: true } },
})

const system = await createSystem({ threads: 2 })
const rooms = await system.spawn(sharded(room, { init: ['ann', 'bob'] }))
export const api = gateway(
  system,
  {
    room: door(rooms, { reads: ['here'], calls: ['say'], events: { said }, enter: 'enter', allow: user }),
    keeper: door(rooms, { calls: ['ban'], allow: user.if(({ name }) => name === 'ann'), allKeys: true }),
  },
  { identify: request => user({ name: request.headers.get('authorization') ?? '' }) },
)
const server = await serve(api, 0)

// ── two pages ──
const page = (name: string) => client<typeof api>(server.url, { headers: () => ({ authorization: name }) })
const [ann, bob] = [page('ann'), page('bob')]
const [together, heard] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()]
const out = Promise.withResolvers<Error>()

const stop = ann.room.at('lobby').live('here', names => new Set(names).size === 2 && together.resolve())
bob.room.at('lobby').with({ problem: out.resolve }).on('said', heard.resolve, { past: 50 })
await together.promise
await ann.room.at('lobby').ask.say('welcome')
console.log(await heard.promise)

await ann.keeper.at('lobby').ask.ban('bob')
console.log((await out.promise).message)
stop()
await server.close()
await system.close()

/* prints
{ from: 'ann', text: 'welcome' }
this room is for members
*/
