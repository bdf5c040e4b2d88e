// A target that the command prints comes back the same through a real shell.
import { execFileSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { expect, test } from 'vitest'
import type { Target } from '../inspect/api.ts'
import { parseTarget, targetArguments } from './target.ts'

const TARGETS: Target[] = [
  { actor: 'counter' },
  { actor: '-x' },
  { actor: 'cart#a~my4xr8g9/1.a~my4xr8g9/0.52' },
  { group: 'carts', key: 'a/b#c' },
  { group: 'carts', key: '' },
  { group: 'carts', key: "$(echo no) `echo no` 'q' \\ * ~ !" },
  { group: 'carts', key: "it's\x1b[2J\n\u202e\\n" },
  { group: 'eu/carts', key: '--yes' },
]

test.skipIf(process.platform === 'win32').each(TARGETS)('%j', target => {
  const words = execFileSync('bash', ['--norc', '-c', String.raw`printf '%s\0' ${targetArguments(target)}`], {
    encoding: 'utf8',
  })
  const args = words.split('\0').slice(0, -1)
  const { positionals, values } = parseArgs({ args, options: { key: { type: 'string' } }, allowPositionals: true })
  expect(parseTarget(positionals[0]!, values.key)).toEqual(target)
})
