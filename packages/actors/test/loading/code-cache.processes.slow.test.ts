// The cache of Troupe's own compiled code, over several starts of one program on a copy of the built package.
import { chmodSync, cpSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { node } from '../../../../test/harness/run.ts'
import { project } from './project.ts'

const actors = join(import.meta.dirname, '../..')
const installed = join(actors, `dist-code-cache-${process.pid}`)
const dist = join(installed, 'node_modules/@troupe/actors/dist')
const entry = JSON.stringify(pathToFileURL(join(dist, 'index.js')))
beforeAll(() => {
  for (const name of ['dist', 'package.json']) cpSync(join(actors, name), join(dist, '..', name), { recursive: true })
})
afterAll(() => rmSync(installed, { recursive: true }))

function program() {
  const cwd = project({
    'import.js': `import ${entry}`,
    'fingerprint.js': `import { createSystem, moved } from ${entry}
      import { fingerprintOf } from ${JSON.stringify(pathToFileURL(join(actors, 'src/fingerprint/fingerprint.ts')))}
      console.log(fingerprintOf(state => moved(state)))
      await (await createSystem({ threads: 0 })).close()`,
    'main.js': `import { behavior, createSystem, offload } from ${entry}
      const double = offload(import.meta, 'double', n => 2 * n)
      const one = behavior(import.meta, { name: 'one', state: () => ({}), handlers: { run: ctx => ctx.run(double, 21) } })
      const system = await createSystem({ threads: 1, askDeadline: 60_000 })
      console.log(await (await system.spawn(one)).ask.run())
      try { offload() } catch (error) { console.log(error.name, error.stack) }
      await system.close()`,
  })
  const files = (): string[] => globSync(join(cwd, 'troupe-compile-cache-*/troupe-*')).toSorted()
  async function start(variables: object = {}, file = 'main.js'): Promise<string> {
    const env = { NODE_COMPILE_CACHE: undefined, TMPDIR: cwd, ...variables }
    const { stdout, stderr } = await node(['--enable-source-maps', file], { cwd, env })
    return stdout + stderr
  }
  /** Returns the output, which must be the same while the cache fills. */
  async function fill(file?: string): Promise<string> {
    const output = await start({}, file)
    for (let round = 0; round < 2; round++) expect(await start({}, file)).toBe(output)
    return output
  }
  return { cwd, files, start, fill, writeTimes: () => files().map(file => statSync(file).mtimeMs) }
}

test('each kind of thread reuses its code, with the same results and stack traces', async () => {
  const { files, start, fill, writeTimes } = program()
  const output = await fill()
  expect(output).toMatch(/^42\nInvalidCall[^]*src.api.offload\.ts:\d+/)
  const kinds = files().map(file => statSync(file).size > 0 && /troupe-(\w+)-\w+$/.exec(file)![1])
  expect(new Set(kinds)).toEqual(new Set(['host', 'program', 'serve']))
  const before = writeTimes()
  expect(await start()).toBe(output)
  expect(writeTimes()).toEqual(before)
})

test('the second start fills the cache, and a program that starts threads adds its code', async () => {
  const { files, start } = program()
  const sizes = (): number[] => files().flatMap(file => (file.includes('troupe-program-') ? statSync(file).size : []))
  for (let round = 0; round < 2; round++) await start({}, 'fingerprint.js')
  const withoutThreads = sizes()
  expect(withoutThreads).not.toContain(0)
  await start()
  expect(Math.max(...sizes())).toBeGreaterThan(Math.max(...withoutThreads))
})

test('damaged files are replaced, and a patched package does not run its old code', async () => {
  const { files, start, fill, writeTimes } = program()
  const output = await fill()
  for (const [index, file] of files().entries())
    writeFileSync(file, index % 2 === 0 ? readFileSync(file).fill(0, 4_096) : readFileSync(file).subarray(0, 4_096))
  const damaged = writeTimes()
  expect(await start()).toBe(output)
  expect(writeTimes().filter(time => damaged.includes(time))).toEqual([])

  const api = join(dist, 'api.js')
  writeFileSync(api, readFileSync(api, 'utf8').replace('offload: the first', 'OFFLOAD: the first'))
  expect(await start()).toContain('OFFLOAD: the first')
})

test('neither an import nor a system with NODE_DISABLE_COMPILE_CACHE writes anything', async () => {
  const { cwd, start } = program()
  await start({}, 'import.js')
  expect(await start({ NODE_DISABLE_COMPILE_CACHE: '1' })).toMatch(/^42/)
  expect(globSync(join(cwd, 'troupe-compile-cache-*'))).toEqual([])
})

test('the fingerprint of an index that calls Troupe does not depend on the cache', async () => {
  expect(await program().fill('fingerprint.js')).toContain('hash')
})

test('a chosen folder gets no code if other users can write to it', async () => {
  const { cwd, start } = program()
  for (const mode of [0o777, 0o755]) {
    chmodSync(cwd, mode)
    await start({ NODE_COMPILE_CACHE: cwd })
    expect(globSync(join(cwd, 'troupe-host-*')).length > 0).toBe(mode === 0o755)
  }
})
