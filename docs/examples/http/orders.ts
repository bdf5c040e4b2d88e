// A shop with roles. Each part has its actors and their doors in a file of its own, and one more file puts them
// together. The end of this one is its test, which needs no network.
import { behavior, createSystem, identity, type Ref, refusal, type System, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import { z } from 'zod'

export const user = identity<{ id: string; isStaff: boolean }>('user')
export const service = identity<string>('service')

// ── stock.ts: one actor, with a door for each role ──
export const SoldOut = refusal<{ left: number }>('sold-out', ({ left }) => `only ${left} are left`)
const Article = z.object({ name: z.string().max(80), left: z.int().min(0), bought: z.int().positive() })

export const stock = behavior(import.meta, {
  name: 'stock',
  state: () => new Map<string, z.infer<typeof Article>>(),
  handlers: {
    // the third argument is the schema of the reply: it leaves out what the shop has paid
    list: takes([], ctx => [...ctx.state.values()], z.array(Article.omit({ bought: true }))),
    put: takes(Article, (ctx, article) => void ctx.state.set(article.name, article)),
    reserve(ctx, name: string, count: number) {
      const article = ctx.state.get(name)
      if (article === undefined || article.left < count) throw SoldOut({ left: article?.left ?? 0 })
      return (article.left -= count)
    },
  },
  options: { list: { readonly: true } },
})
export const stockDoors = (ref: Ref<typeof stock>) => ({
  shop: door(ref, { reads: ['list'], allow: anyone }),
  desk: door(ref, { calls: ['put'], allow: user.if(({ isStaff }) => isStaff) }),
  // `reserve` has no schema, which suits only a program that is compiled together with this one
  till: door(ref, { calls: ['reserve'], allow: service, unchecked: true }),
})

// ── cart.ts: customers reach only their own, so no URL names one ──
export const cart = behavior(import.meta, {
  name: 'cart',
  state: (from: Ref<typeof stock>) => ({ from, lines: [] as string[] }),
  handlers: {
    add: takes([z.string().max(80), z.int().positive()], async (ctx, name, count) => {
      await ctx.state.from.ask.reserve(name, count) // a refusal ends this turn, and reaches the customer
      ctx.state.lines.push(`${count} × ${name}`)
    }),
    lines: ctx => ctx.state.lines,
  },
  options: { lines: { readonly: true } },
})
export const cartDoors = async (system: System, from: Ref<typeof stock>) => ({
  cart: door(await system.spawn(sharded(cart, { init: from })), {
    reads: ['lines'],
    calls: ['add'],
    allow: user,
    key: user.key(({ id }) => id),
  }),
})

// ── main.ts ──
const sessions = new Map([
  ['token-1', user({ id: 'ann', isStaff: false })],
  ['token-2', user({ id: 'olga', isStaff: true })],
  ['token-3', service('till')],
])
const system = await createSystem({ threads: 1 })
const articles = await system.spawn(stock)
export const api = gateway(
  system,
  { ...stockDoors(articles), ...(await cartDoors(system, articles)) },
  { identify: request => sessions.get(request.headers.get('authorization') ?? '') },
)

// ── main.test.ts: the client takes the gateway itself ──
const as = (token: string) => client(api, { headers: () => ({ authorization: token }) })
const [nobody, ann, olga, till] = [as(''), as('token-1'), as('token-2'), as('token-3')]
const lamp = { name: 'lamp', left: 3, bought: 2_100 }

for (const who of [nobody, ann, olga]) await who.desk.ask.put(lamp).catch((error: Error) => console.log(error.message))
console.log(await till.till.ask.reserve('lamp', 1), await nobody.shop.ask.list())
try {
  await ann.cart.ask.add('lamp', 5)
} catch (error) {
  if (!SoldOut.is(error)) throw error
  console.log(error.message)
  await ann.cart.ask.add('lamp', error.data.left) // the data is typed in the page, too
}
console.log(await ann.cart.ask.lines(), await olga.cart.ask.lines())

// `expect(api.openapi()).toMatchSnapshot()` fails when a change would break other programs
console.log(Object.keys((api.openapi() as { paths: object }).paths).join(' '))
await system.close()

/* prints
say who you are
this is not for you
2 [ { name: 'lamp', left: 2 } ]
only 2 are left
[ '2 × lamp' ] []
/shop/list /desk/put /till/reserve /cart/lines /cart/add
*/
