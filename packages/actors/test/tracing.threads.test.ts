// Traces follow messages through threads and nodes: seen by the spans that a real OpenTelemetry SDK has on each thread.
import { ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { createSystem, node, pool, type Ref, type System, thread } from '@troupe/actors'
import { tracing } from '@troupe/actors/metrics'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { careful, collector, follower, type Seen } from './fixtures/traced.ts'

const cluster = `tracing-${process.pid}`
let system: System
let other: System
let collectors: Ref<typeof collector>[]
let last: Ref<typeof follower>
let middle: Ref<typeof follower>
let first: Ref<typeof follower>

beforeAll(async () => {
  system = await createSystem({ threads: 2, tracing, node: { name: 'a', cluster } })
  other = await createSystem({ threads: 1, tracing, node: { name: 'b', cluster, join: ['a'] } })
  collectors = await Promise.all([
    ...[0, 1, 2].map(n => system.spawn(collector, undefined, { on: thread(n) })),
    other.spawn(collector, undefined, { on: thread(1) }),
  ])
  last = await system.spawn(follower, undefined, { on: thread(2) })
  middle = await system.spawn(follower, last, { on: thread(1) })
  first = await system.spawn(follower, middle, { on: thread(0) })
}, 60_000)
afterAll(async () => {
  await other.close()
  await system.close()
})
beforeEach(async () => void (await spans()))

const spans = async (): Promise<Seen[]> => (await Promise.all(collectors.map(one => one.ask.take()))).flat()

/** Runs it within a span of the program's, and gives the trace as a tree. */
async function traced(run: () => Promise<unknown>, whole: (all: Seen[]) => boolean = () => true): Promise<string> {
  let id = ''
  await trace.getTracer('program').startActiveSpan('program', {}, ROOT_CONTEXT, async span => {
    id = span.spanContext().traceId
    await run()
    span.end()
  })
  const all: Seen[] = []
  await expect.poll(async () => whole(all.concat(...(all.push(...(await spans())), [])))).toBe(true)
  expect(new Set(all.map(one => one.trace))).toEqual(new Set([id]))
  return tree(all, undefined).join('\n')
}
function tree(all: readonly Seen[], parent: string | undefined): string[] {
  const children = all.filter(one => one.parent === parent)
  const lines = children.map(one => {
    const where = one.thread === undefined ? '' : ` on ${one.thread}`
    const how = one.error === undefined ? '' : `, ${one.failed ? 'failed' : 'refused'}: ${one.error}`
    return [`${one.kind} ${one.name}${where}${how}`, ...tree(all, one.id).map(line => `  ${line}`)]
  })
  return lines.toSorted((a, b) => (a[0]! < b[0]! ? -1 : 1)).flat()
}

test('asks: each turn hangs below who asked, on whatever thread, and what libraries do below the turn', async () => {
  expect(await traced(() => first.ask.ask(2))).toMatchInlineSnapshot(`
    "internal program
      client follower/ask on 0
        server follower/ask on 0
          client follower/ask on 0
            server follower/ask on 1
              client follower/ask on 1
                server follower/ask on 2
              internal query
          internal query"
  `)
})

test('tells and forwarded messages', async () => {
  const heard = (all: Seen[]): boolean => all.filter(({ kind }) => kind === 'consumer').length === 3
  expect(await traced(async () => first.tell.tell({ text: 'x' }, 2), heard)).toMatchInlineSnapshot(`
    "internal program
      producer follower/tell on 0
        consumer follower/tell on 0
          producer follower/tell on 0
            consumer follower/tell on 1
              producer follower/tell on 1
                consumer follower/tell on 2"
  `)
  expect(await traced(() => first.ask.pass('y'))).toMatchInlineSnapshot(`
    "internal program
      client follower/pass on 0
        server follower/pass on 0
          server follower/echo on 1"
  `)
})

test("an ask to an idle pool has the router's span, although others skip the router", async () => {
  const followers = await system.spawn(pool(follower, { size: 1, strategy: 'roundRobin' }), undefined)
  const lines = (await traced(() => followers.ask.echo('x'))).split('\n')
  expect(lines.map(line => /^ *\w+/.exec(line)![0])).toEqual(['internal', '  client', '    server', '      server'])
})

test('what a promise brings that a turn has piped', async () => {
  const heard = (all: Seen[]): boolean => all.some(({ kind }) => kind === 'consumer')
  expect(await traced(() => middle.ask.pipe('x'), heard)).toMatchInlineSnapshot(`
    "internal program
      client follower/pipe on 0
        server follower/pipe on 1
          consumer follower/echo on 1"
  `)
})

test('what a turn sends once its checkpoint is made', async () => {
  const saver = await system.spawn(careful, [first, middle], { on: thread(0) })
  const heard = (all: Seen[]): boolean => all.filter(({ kind }) => kind === 'consumer').length === 2
  expect(await traced(() => saver.ask.tell('saved'), heard)).toMatchInlineSnapshot(`
    "internal program
      client careful/tell on 0
        server careful/tell on 0
          producer follower/tell on 0
            consumer follower/tell on 0
          producer follower/tell on 0
            consumer follower/tell on 1"
  `)
})

test('a turn that is cut off ends its span', async () => {
  const over = (all: Seen[]): boolean => all.some(({ kind }) => kind === 'server')
  const slow = await system.spawn(careful, [], { on: thread(1) })
  expect(await traced(() => slow.ask.hang().catch(() => {}), over)).toMatchInlineSnapshot(`
    "internal program
      client careful/hang on 0, failed: turn-expired
        server careful/hang on 1, failed: turn-ended"
  `)
})

test('a handler sees its trace, also after it has waited; others see none', async () => {
  let seen: unknown[] = []
  await traced(async () => {
    seen = await middle.ask.here()
    expect(seen).toEqual([trace.getActiveSpan()!.spanContext().traceId, seen[0]])
  })
  expect(await Promise.all([first.ask.here(), middle.ask.here()])).toEqual([
    [undefined, undefined],
    [undefined, undefined],
  ])
  expect(await spans()).toEqual([])
})

test('errors are recorded where they happen and where they arrive; a refusal is an answer to the actor', async () => {
  expect(
    await traced(async () => {
      await expect(middle.ask.fail()).rejects.toThrow('no')
      await expect(middle.ask.refuse()).rejects.toThrow('not today')
    }),
  ).toMatchInlineSnapshot(`
    "internal program
      client follower/fail on 0, failed: fault
        server follower/fail on 1, failed: RangeError
      client follower/refuse on 0, failed: not-today
        server follower/refuse on 1, refused: not-today"
  `)
})

test('messages that wait keep their trace while their actor moves, and so does what is sent after its way', async () => {
  const mover = await system.spawn(follower, last, { on: thread(1) })
  const relay = await system.spawn(follower, mover, { on: thread(1) })
  // Until thread 1 knows that thread 2 has the behavior, an actor that is asked to move goes on with its messages.
  await (await system.spawn(follower, last, { on: thread(1) })).move(thread(2))
  const heard = (all: Seen[]): boolean => all.filter(({ kind }) => kind === 'consumer').length === 4
  const seen = await traced(async () => {
    const gate = system.channel<never>()
    const held = mover.ask.hold(gate.receiver)
    mover.tell.tell({ text: 'from thread 0' }, 0)
    relay.tell.tell({ text: 'from beside it' }, 1)
    const moved = mover.move(thread(2))
    await relay.ask.heard() // The reply shows that thread 1 has the request to move.
    gate.close()
    await held
    mover.tell.tell({ text: 'behind' }, 0)
    await moved
  }, heard)
  expect(seen.match(/consumer .*/g)!.toSorted()).toEqual([
    'consumer follower/tell on 1',
    'consumer follower/tell on 2',
    'consumer follower/tell on 2',
    'consumer follower/tell on 2',
  ])
  expect(await mover.ask.heard()).toHaveLength(3)
})

test('from node to node, there and back', async () => {
  const there = await system.spawn(follower, last, { on: node('b', 1) })
  const found = await system.spawn(follower, there, { on: thread(0) })
  expect(await traced(() => found.ask.ask(2))).toMatchInlineSnapshot(`
    "internal program
      client follower/ask on 0
        server follower/ask on 0
          client follower/ask on 0
            server follower/ask on 1
              client follower/ask on 1
                server follower/ask on 2
              internal query
          internal query"
  `)
})

test('a node that follows nothing handles the messages all the same', async () => {
  const plain = await createSystem({ threads: 0, node: { name: 'c', cluster, join: ['a'] } })
  await expect.poll(() => system.nodes().find(member => member.node === 'c')?.state).toBe('up')
  const there = await system.spawn(follower, last, { on: node('c') })
  const found = await system.spawn(follower, there, { on: thread(1) })
  const sent = (all: Seen[]): boolean => all.filter(({ kind }) => kind === 'producer').length === 2
  expect(await traced(async () => found.tell.tell({ text: 'by way of c' }, 2), sent)).toMatchInlineSnapshot(`
    "internal program
      producer follower/tell on 0
        consumer follower/tell on 1
          producer follower/tell on 1"
  `)
  await expect.poll(() => last.ask.heard()).toContain('by way of c')
  await plain.leave()
})

test('a log line says which trace it is of', async () => {
  const logged = new Promise<unknown>(done => system.on('log', done))
  const seen = await traced(() => middle.ask.log())
  expect(seen).toContain('server follower/log')
  expect(await logged).toMatchObject({ text: 'here', trace: { traceId: expect.stringMatching(/^[\da-f]{32}$/) } })
})

test('tracing must be what the package gives', async () => {
  await expect(createSystem({ threads: 0, tracing: 'on' as never })).rejects.toThrow(
    "createSystem: tracing is the string 'on'; pass tracing from '@troupe/actors/metrics'",
  )
})
