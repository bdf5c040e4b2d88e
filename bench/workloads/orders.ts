// An order of some 500 bytes as JSON, as ask and reply: a message as applications have them. The reply is the same
// order, accepted.
//
// Invariant: each reply is checked, down to its deepest part.
import { type Figures, inFlight, type Plan } from '../harness/measure.ts'
import { renamed } from '../harness/steady.ts'

export interface Order {
  readonly id: string
  status: string
  readonly placedAt: number
  readonly customer: { readonly id: string; readonly name: string; readonly email: string }
  readonly address: { readonly street: string; readonly city: string; readonly zip: string }
  readonly lines: readonly Line[]
  readonly paid: boolean
}
interface Line {
  readonly sku: string
  readonly title: string
  readonly quantity: number
  readonly price: number
  readonly tags: readonly string[]
}

const CALLS_IN_FLIGHT = 64
/** These calls run through much more code than those with a number, so they get this many times the plan's times. */
const WARMUP_FACTOR = 16
const BUDGET_FACTOR = 4

const cities = ['Lisbon', 'Göteborg', 'Toronto', 'Auckland', 'Nairobi']
function orderOf(n: number): Order {
  return {
    id: `ord-${(n * 7919).toString(36)}-${n}`,
    status: 'new',
    placedAt: 1_760_000_000_000 + n * 977,
    customer: { id: `cus-${n % 613}`, name: `Customer Number ${n % 613}`, email: `customer${n % 613}@example.com` },
    address: { street: `${n % 200} Harbour Road`, city: cities[n % 5]!, zip: String(10_000 + n) },
    lines: [1, 2, 3].map(line => ({
      sku: `SKU-${(n * 31 + line) % 997}`,
      title: `Article ${(n + line) % 89}, blue`,
      quantity: line,
      price: 9.99 + (n % 40),
      tags: ['sale', `shelf-${line}`],
    })),
    paid: n % 2 === 0,
  }
}
/** Parsed, as they come from a request. */
const orders: readonly Order[] = Array.from(
  { length: 1_024 },
  (_, n) => JSON.parse(JSON.stringify(orderOf(n))) as Order,
)

export function accept(order: Order): Order {
  order.status = 'accepted'
  return order
}

/** µs a call, with 64 calls in flight. `place` gets each order with the number of its call. */
export async function timeOrders(plan: Plan, place: (order: Order, call: number) => Promise<Order>): Promise<Figures> {
  let calls = 0
  const longer = { ...plan, warmup: plan.warmup * WARMUP_FACTOR, budget: plan.budget * BUDGET_FACTOR }
  const figures = await inFlight(longer, CALLS_IN_FLIGHT, async n => {
    const order = orders[calls % orders.length]!
    const reply = await place(order, calls++)
    const isRight = reply.id === order.id && reply.status === 'accepted' && reply.lines[2]!.tags[1] === 'shelf-3'
    if (!isRight) throw new Error(`order ${order.id} got a wrong reply`)
    return n + 1
  })
  return renamed(figures, 'rate', 'call', 1e6 / figures['rate']!)
}
