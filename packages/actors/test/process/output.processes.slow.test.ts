// What handlers print on other threads: its order among the program's own output, and its back-pressure.
import { expect, test } from 'vitest'
import { project, runIn } from '../loading/project.ts'

const PRINTER = `TROUPE\nimport { once } from 'node:events'
  export const printer = behavior(import.meta, {
    name: 'printer',
    state: () => 0,
    handlers: {
      print(_, from, count, method = 'log') { for (let line = from; line < from + count; line++) console[method](line) },
      async alternate(_, other, count) {
        for (let line = 0; line < count; line += 3) {
          await other.ask.print(line, 2)
          console.log(line + 2)
        }
      },
      printSlices(_, count) {
        const file = Buffer.alloc(5_000_000, 'x')
        for (let at = 0; at < count; at++) process.stdout.write(file.subarray(at, at + 1))
        const reused = Buffer.from(new SharedArrayBuffer(1)).fill('y')
        process.stdout.write(reused)
        reused.fill('z')
      },
      async fill() {
        while (process.stdout.write(Buffer.alloc(1_000, ' ')));
        await once(process.stdout, 'drain')
        process.stdout.write('6f6b', 'hex')
      },
    },
  })`
const run = (body: string) =>
  runIn(
    project({
      'printer.js': PRINTER,
      'main.js': `TROUPE\nimport { printer } from './printer.js'
        const system = await createSystem({ threads: 2, askDeadline: 60_000, blockedAfter: 0 })
        const [a, b] = await Promise.all([1, 2].map(on => system.spawn(printer, undefined, { on: thread(on) })))
        ${body}
        process.exit()`,
    }),
    'main.js',
  )
const numbers = (count: number): string => Array.from({ length: count }, (_, line) => line).join('\n')

test('output precedes what its caller prints next, on any thread, and survives an exit', async () => {
  const output = await run(`await a.ask.alternate(b, 90); console.log(90); await b.ask.print(0, 10, 'error')`)
  expect(output).toEqual({ stdout: numbers(91), stderr: `${numbers(10)}\n` })
})

test('a test that replaces process.stdout.write has all output when its ask returns', async () => {
  const { stdout } = await run(`let text = ''
    process.stdout.write = chunk => void (text += chunk)
    await a.ask.print(0, 20_000)
    delete process.stdout.write
    console.log(text === Array.from({ length: 20_000 }, (_, line) => line + '\\n').join(''))`)
  expect(stdout).toBe('true')
})

test('a handler that writes much gets back-pressure', async () => {
  const { stdout } = await run(`await a.ask.fill(); await new Promise(done => process.stdout.write('', done))`)
  expect(stdout).toBe('ok')
})

test.each([
  ['node:test', ['--test', '--test-reporter=tap'], '# 0\n# 1\n# 2\n'],
  ['vitest', ['node_modules/vitest/vitest.mjs', 'run'], '0\n1\n2\n'],
])('%s shows what a handler prints', async (runner, args, expected) => {
  const cwd = project({
    'printer.js': PRINTER,
    'vitest.config.js': `export default { test: { server: { deps: { external: [/packages/] } } } }`,
    'print.test.js': `TROUPE\nimport { test } from '${runner}'\nimport { printer } from './printer.js'
      test('prints', { timeout: 60_000 }, async () => {
        const system = await createSystem({ allowExitOnIdle: true, threads: 1, askDeadline: 60_000 })
        await (await system.spawn(printer)).ask.print(0, 3)
      })`,
  })
  expect((await runIn(cwd, ...args)).stdout).toContain(expected)
})

test('process.stdout.write on a worker copies only the bytes of a slice, and does so before it returns', async () => {
  const { stdout } = await run(`const before = process.resourceUsage().maxRSS
    const printed = a.ask.printSlices(60)
    await new Promise(setImmediate)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500) // lets the chunks pile up
    await printed
    console.log('', process.resourceUsage().maxRSS - before < 100_000)`)
  expect(stdout).toBe(`${'x'.repeat(60)}y true`)
})
