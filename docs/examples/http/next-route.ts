// app/api/[...path]/route.ts of a Next.js application. Threads cannot load a route, so this one file has `threads: 0`.
// With the behavior in a file of its own, leave that out.
import { behavior, sharedSystem, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { z } from 'zod'

export const guests = behavior(import.meta, {
  name: 'guests',
  state: () => ({ names: [] as string[] }),
  handlers: {
    sign: takes(z.string().max(80), (ctx, name) => ctx.state.names.push(name)),
    names: ctx => ctx.state.names,
  },
  options: { names: { readonly: true } },
})
const api = sharedSystem(import.meta, { threads: 0 }, async system =>
  gateway(
    system,
    { guests: door(await system.spawn(guests), { reads: ['names'], calls: ['sign'], allow: anyone }) },
    { base: '/api' },
  ),
)

export const GET = async (request: Request) => (await api()).fetch(request)
export const POST = (request: Request) => GET(request)

// app/page.tsx: a server component needs no network; a client component uses client<…>('/api')
const { guests: book } = client(await api())
await book.ask.sign('Ann')
console.log(await book.ask.names())
console.log(await (await GET(new Request('https://shop.example/api/guests/names'))).json())
process.exit() // only in this example: a server keeps running

/* prints
[ 'Ann' ]
[ 'Ann' ]
*/
