// After the first detached buffer on a thread, V8 checks each access to a typed array. Its trace shows that moment.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { ACTORS } from '../../../test/harness/build-once.ts'

function detaches(code: string): boolean {
  const program = `import { createSystem, moved, thread } from '@troupe/actors'
    import { keeper, receiveAll } from './fixtures/large-values.ts'
    const system = await createSystem({ threads: 1 })
    const on = thread(1)
    ${code}
    await system.close()`
  const flags = ['-C', ACTORS, '--trace-protector-invalidation', '--input-type=module', '--eval', program]
  return execFileSync(process.execPath, flags, { cwd: import.meta.dirname }).includes('ArrayBufferDetaching')
}

test('the trace shows the buffer that moved() detaches', () => {
  expect(detaches('await system.spawn(keeper, moved(new Uint8Array(100_000)), { on })')).toBe(true)
})

test('a start, and large inits, asks, replies, channel values and moves detach no buffer', () => {
  const code = `for (const value of [new Uint8Array(100_000), new Uint8Array(3e6), 'x'.repeat(2 ** 21)]) {
    const ref = await system.spawn(keeper, value, { on })
    await ref.ask.echo(value)
    await ref.move(thread(0))
    const { sender, receiver } = system.channel({ capacity: 1 })
    const { done } = system.go(receiveAll(receiver), { on })
    await sender.send(value)
    sender.close()
    await done
  }`
  expect(detaches(code)).toBe(false)
})

test('asks and replies of mixed sizes up to 30 MiB detach no buffer', () => {
  const code = `const ref = await system.spawn(keeper, undefined, { on })
    for (const mib of [5, 20, 9, 30, 2, 14]) await ref.ask.echo(new Uint8Array(mib * 2 ** 20))`
  expect(detaches(code)).toBe(false)
})
