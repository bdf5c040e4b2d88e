// Subject "processes": messages to an actor of another process, over one link, a Unix socket where nothing else is
// said. Threads that talk have a socket of their own beside that, except "by the hubs".
//
// Each side is one process whose actors are on its first thread; ours has the hub beside it, a second thread. So four
// threads share the cores with each other, and on two cores two of them wait. Beside ours stand what Node.js brings,
// its own channel between processes, and what one writes by hand with node:net: lines of JSON, with replies matched by
// number; `echo` is the bare socket, eight bytes there and back.

import type { Figure, Goal, Subject, Work } from '../harness/runner.ts'
import { coldKey } from '../harness/steady.ts'
import { findProgram } from '../peers/servers.ts'

const beside = ['troupe, by the hubs', 'process.send', 'JSON lines']

function rate(work: string, ...goals: Goal[]): Figure {
  return { key: 'rate', work, unit: '/s', better: 'more', goals }
}
function less(key: string, work: string, unit: string, ...goals: Goal[]): Figure {
  return { key, work, unit, better: 'less', goals }
}

/** At least so many times as fast as lines of JSON. */
const ofLines = (atLeast: number): Goal => ({ kind: 'ratio', against: 'JSON lines', atLeast })

function move(size: string): Work {
  return {
    id: `process-move-${size.replace(' ', '')}`,
    contenders: ['troupe'],
    figures: [
      less('pause50', `a move of ${size} to another process, pause seen by a caller, p50`, 'µs'),
      less('pause99', `a move of ${size} to another process, pause seen by a caller, p99`, 'µs'),
      less('still50', `${size}, longest pause where nothing moves, p50`, 'µs'),
      less('own50', `${size}, pause as the event “moved” has it, p50`, 'µs'),
    ],
  }
}
function link(id: string, work: string): Work {
  return {
    id,
    contenders: ['troupe'],
    // each collection is a whole one, so that little is left that nobody holds, on the thread of links too
    nodeFlags: ['--expose-gc', '--max-semi-space-size=1', '--gc-global'],
    figures: [less('link', work, 'kB', { kind: 'atMost', value: 256 })],
  }
}

/** Both processes on one NATS server, beside bare requests over the same. */
const overNats: Work[] = [
  {
    id: 'process-nats-ask',
    contenders: ['troupe', 'troupe, by the server', 'NATS request'],
    figures: [
      less('p50', 'ask over NATS, one at a time, p50', 'µs', { kind: 'ratio', against: 'NATS request', atLeast: 0.7 }),
      less('p99', 'ask over NATS, one at a time, p99', 'µs'),
    ],
  },
  {
    id: 'process-nats-asks',
    contenders: ['troupe', 'troupe, by the server', 'NATS request'],
    figures: [rate('asks over NATS, 64 in flight', { kind: 'ratio', against: 'NATS request', atLeast: 1 })],
  },
]
const hasNats = findProgram('nats-server') !== undefined

export const processes: Subject = {
  name: 'processes',
  works: [
    {
      id: 'process-tell',
      contenders: ['troupe', ...beside],
      figures: [rate('tell to another process, a number', ofLines(1))],
    },
    {
      id: 'process-tell-object',
      contenders: ['troupe', ...beside],
      figures: [
        rate('tell to another process, a small object', ofLines(1)),
        { ...rate('tell to another process, a small object, cold'), key: coldKey('rate') },
      ],
    },
    {
      id: 'process-ask',
      contenders: ['troupe', ...beside, 'echo'],
      figures: [
        less('p50', 'ask of another process, one at a time, p50', 'µs', ofLines(0.5)),
        less('p99', 'ask of another process, one at a time, p99', 'µs', ofLines(0.5)),
      ],
    },
    {
      id: 'process-ask-cold',
      contenders: ['troupe', 'troupe, by the hubs', 'JSON lines'],
      figures: [
        less('p50', 'ask of another process, the first 200 ms of both, p50', 'µs', ofLines(0.5)),
        less('p99', 'ask of another process, the first 200 ms of both, p99', 'µs'),
      ],
    },
    {
      id: 'process-tell-cold',
      contenders: ['troupe', 'troupe, by the hubs', 'JSON lines'],
      figures: [rate('tell to another process, a number, the first 200 ms of both', ofLines(0.5))],
    },
    {
      id: 'process-asks',
      contenders: ['troupe', ...beside],
      figures: [rate('asks of another process, 512 in flight', ofLines(1))],
    },
    move('1 kB'),
    move('64 kB'),
    {
      id: 'process-join',
      contenders: ['troupe', 'bare TLS'],
      figures: [
        less('tls', 'start of a node, with its link over mutual TLS', 'ms'),
        less('unix', 'start of a node, with its link over a Unix socket', 'ms'),
        less('alone', 'start of a node that is alone', 'ms'),
      ],
    },
    link('process-link', 'memory that an idle link holds, Unix socket'),
    link('process-link-tls', 'memory that an idle link holds, mutual TLS'),
    ...(hasNats ? overNats : []),
  ],
  notes: hasNats ? [] : ['nats-server is not on the PATH (Debian has it in nats-server): rows over NATS are left out'],
}
