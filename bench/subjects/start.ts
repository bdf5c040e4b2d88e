// Subject "start": what a fresh program waits for, on packages as they are published. Everything that this thread needs is
// loaded before.
//
// "Cold" is the time in which code is compiled still: the first 200 ms of two threads that have just begun to talk.

import type { Subject } from '../harness/runner.ts'

export const start: Subject = {
  name: 'start',
  works: [
    {
      id: 'start',
      contenders: ['troupe', 'postMessage', 'piscina'],
      figures: [
        {
          key: 'ms',
          work: 'two threads, to the first replies',
          unit: 'ms',
          better: 'less',
          goals: [
            { kind: 'atMost', value: 120 },
            { kind: 'ratio', against: 'postMessage', atLeast: 1 / 1.6 },
          ],
        },
      ],
    },
    {
      id: 'cold-ask',
      contenders: ['troupe', 'postMessage'],
      figures: [
        {
          key: 'p50',
          work: 'ask across threads, cold, p50',
          unit: 'µs',
          better: 'less',
          goals: [{ kind: 'ratio', against: 'postMessage', atLeast: 1 / 2 }],
        },
        { key: 'p99', work: 'ask across threads, cold, p99', unit: 'µs', better: 'less' },
      ],
    },
    {
      id: 'cold-tell',
      contenders: ['troupe', 'postMessage'],
      figures: [
        {
          key: 'rate',
          work: 'tell across threads, cold, a number',
          unit: '/s',
          better: 'more',
          goals: [{ kind: 'ratio', against: 'postMessage', atLeast: 1 / 2 }],
        },
      ],
    },
  ],
}
