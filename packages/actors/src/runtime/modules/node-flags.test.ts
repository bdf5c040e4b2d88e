import { afterEach, expect, test, vi } from 'vitest'
import { nodeFlag } from './node-flags.ts'

const { execArgv } = process
afterEach(() => {
  process.execArgv = execArgv
  vi.unstubAllEnvs()
})

test.each([
  [undefined, '', []],
  [undefined, '--max-semi-space', ['--no-max-semi-space-size=1']],
  ['8', '--max-semi-space-size=8', ['--import=x']],
  ['16', '--max-semi-space-size=8', ['--max_semi_space_size=16']],
  ['32', '', ['--max-semi-space-size=16', '--max-semi-space-size', '32']],
])('max-semi-space-size is %s, given %j and %j', (value, options, flags) => {
  vi.stubEnv('NODE_OPTIONS', options)
  process.execArgv = flags
  expect(nodeFlag('max-semi-space-size')).toBe(value)
})
