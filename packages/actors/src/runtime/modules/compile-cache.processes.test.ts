// Which compile cache threads get. Each case is a process, because the tests' own process has a cache.
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'

const PROGRAM = `
  const { compileCache } = await import(${JSON.stringify(new URL('./compile-cache.ts', import.meta.url).href)})
  process.stdout.write(compileCache()?.env.NODE_COMPILE_CACHE ?? 'none')`

let temporary: string
let folder: string
beforeEach(() => {
  temporary = mkdtempSync(join(tmpdir(), 'cache-'))
  folder = join(temporary, `troupe-compile-cache-${process.geteuid!()}`)
  return () => rmSync(temporary, { recursive: true })
})

function cacheWith(env: NodeJS.ProcessEnv = {}): string {
  const options = { cwd: temporary, env: { TMPDIR: temporary, ...env }, encoding: 'utf8' } as const
  return execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM], options)
}

test('a private folder, also in a temporary folder that all users share', () => {
  chmodSync(temporary, 0o1777)
  expect(cacheWith()).toBe(folder)
  expect(statSync(folder).mode & 0o777).toBe(0o700)
})

test('the folder that the program has chosen', () => {
  expect(cacheWith({ NODE_COMPILE_CACHE: join(temporary, 'own') })).toBe(join(temporary, 'own'))
})

test.each([undefined, 'own'])(
  "a thread restores the program's compile cache setting for its child processes: %s",
  own => {
    const module = JSON.stringify(new URL('./compile-cache.ts', import.meta.url).href)
    const program = `
    const { compileCache, restoreCompileCacheEnv } = await import(${module})
    process.env = compileCache().env
    restoreCompileCacheEnv()
    process.stdout.write(JSON.stringify(process.env))`
    const env = { TMPDIR: temporary, ...(own && { NODE_COMPILE_CACHE: own }) }
    const text = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: temporary, env })
    const found = Object.entries(JSON.parse(String(text))).filter(([name]) => name.endsWith('COMPILE_CACHE'))
    expect(found).toEqual(own === undefined ? [] : [['NODE_COMPILE_CACHE', own]])
  },
)

test.each([{ NODE_DISABLE_COMPILE_CACHE: '1' }, { NODE_V8_COVERAGE: 'coverage' }, { TMPDIR: 'missing' }])(
  'none with %j',
  env => expect(cacheWith(env)).toBe('none'),
)

test.each<[string, () => void]>([
  ['cannot be made', () => writeFileSync(folder, '')],
  ['is a link', () => symlinkSync(temporary, folder)],
  ['can be replaced by others', () => chmodSync(temporary, 0o777)],
  ['can be written by others', () => chmodSync(mkdirSync(folder, { recursive: true })!, 0o777)],
])('none if the folder %s', (_name, prepare) => {
  prepare()
  expect(cacheWith()).toBe('none')
})
