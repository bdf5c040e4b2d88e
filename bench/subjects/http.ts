// Subject "http": calls of an actor by HTTP, beside the same handler written by hand on Hono's node server.
//
// Invariants: both check their argument with the same schema, and are asked by the same client, which keeps 64 requests
// under way, and 8 that compute.
import type { Subject } from '../harness/runner.ts'
import { coldKey } from '../harness/steady.ts'

const contenders = ['troupe', 'hono']

export const http: Subject = {
  name: 'http',
  works: [
    {
      id: 'http',
      contenders,
      figures: [
        {
          key: 'rate',
          work: 'POST, the handler adds one',
          unit: '/s',
          better: 'more',
          goals: [{ kind: 'ratio', against: 'hono', atLeast: 1 }],
        },
        { key: coldKey('rate'), work: 'POST, the handler adds one, cold', unit: '/s', better: 'more' },
        { key: 'p99', work: 'POST, the handler adds one, p99', unit: 'µs', better: 'less' },
      ],
    },
    {
      id: 'http-identified',
      contenders,
      figures: [{ key: 'rate', work: 'POST with a login and an Idempotency-Key', unit: '/s', better: 'more' }],
    },
    {
      id: 'http-computing',
      contenders,
      figures: [
        {
          key: 'rate',
          work: 'POST, the handler computes for 1 ms, actors on two threads',
          unit: '/s',
          better: 'more',
          goals: [{ kind: 'ratio', against: 'hono', atLeast: 1 }],
        },
        { key: 'p99', work: 'POST, the handler computes for 1 ms, p99', unit: 'µs', better: 'less' },
      ],
    },
  ],
  gives: {
    troupe: 'a handler of an actor: one at a time for each, on any thread, with a limit of size',
    hono: 'a function on the thread of the server',
  },
}
