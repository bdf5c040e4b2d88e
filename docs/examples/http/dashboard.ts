// A live dashboard. Machines report by plain HTTP. Pages see figures as they change, hear each alarm, and can read all
// rows as a stream.
import { behavior, createSystem, event, goroutine, type Sender, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { z } from 'zod'

const Reading = z.object({
  machine: z.string().max(40),
  load: z.number().min(0).max(1),
  at: z.date().default(() => new Date()),
})
type Reading = z.infer<typeof Reading>
export const alarm = event<{ machine: string; load: number }>('alarm')

export const sendAll = goroutine(import.meta, 'sendAll', async (_ctx, readings: Reading[], rows: Sender<Reading>) => {
  for (const reading of readings) await rows.send(reading)
})

export const plant = behavior(import.meta, {
  name: 'plant',
  state: () => ({ readings: [] as Reading[] }),
  handlers: {
    report: takes(Reading, (ctx, reading) => {
      ctx.state.readings.push(reading)
      if (reading.load > 0.9) alarm.emit(ctx, reading)
    }),
    busiest: takes(z.coerce.number().int().max(50).default(3), (ctx, count) => {
      const last = new Map(ctx.state.readings.map(({ machine, load }) => [machine, load]))
      return [...last].toSorted(([, a], [, b]) => b - a).slice(0, count)
    }),
    // a channel's receiver leaves as a stream, as fast as the page reads it
    all: ctx => ctx.produce(sendAll, ctx.state.readings),
  },
  options: { busiest: { readonly: true }, all: { readonly: true } },
})

const system = await createSystem({ threads: 1 })
const hall = await system.spawn(plant)
export const api = gateway(system, {
  plant: door(hall, { reads: ['busiest', 'all'], calls: ['report'], events: { alarm }, allow: anyone }),
})
const server = await serve(api, 0)

const page = client<typeof api>(server.url).plant
const [alarmed, full] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
const stops = [
  page.on('alarm', ({ machine, load }) => alarmed.resolve(console.log('alarm', machine, load)), { past: 10 }),
  page.live('busiest', rows => rows.length === 3 && full.resolve(console.log('busiest', rows))),
]
await page.ask.report({ machine: 'press', load: 0.4 })
await page.ask.report({ machine: 'saw', load: 0.95 })
await page.ask.report({ machine: 'oven', load: 0.7 })
await Promise.all([alarmed.promise, full.promise])
for await (const { machine, at } of await page.ask.all()) console.log(machine, at instanceof Date)
const plain = await fetch(`${server.url}/plant/busiest?args=[1]`)
console.log(plain.status, await plain.text())
for (const stop of stops) stop()
await server.close()
await system.close()

/* prints
alarm saw 0.95
busiest [ [ 'saw', 0.95 ], [ 'oven', 0.7 ], [ 'press', 0.4 ] ]
press true
saw true
oven true
200 [["saw",0.95]]
*/
