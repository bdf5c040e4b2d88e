// A project with `declaration: true` can export every public value, what each function returns, and two levels of its members.
// The compiler must name their types, and can do so only through an entry of a package.
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { usable } from '../harness/packed.ts'
import { root, tsc } from '../harness/run.ts'

const PRELUDE = `
import type { Behavior, Ref } from '@troupe/actors'
type Result<T> = T extends Behavior<any, any, any> ? Ref<T>['ask'] : T extends (...args: any) => infer R ? Awaited<R> : T
declare function resultOf<T>(value: T): Result<T>
type Item<T> = T extends readonly (infer I)[] | AsyncIterable<infer I> ? I : T
type Name<K> = K extends \`~\${string}\` | 'prototype' ? never : K
declare function membersOf<T>(value: T): T extends object ? { [K in keyof T & string as Name<K>]: Item<Result<T[K]>> } : never
declare function innerOf<T>(value: T): { [K in keyof T]: ReturnType<typeof membersOf<T[K]>> }`

/** These return a lock table, whose fields only the functions of its package read. */
const OPAQUE = ['tableOf']

const entries = globSync('packages/*/package.json', { cwd: root }).flatMap(file => {
  const { name, exports } = JSON.parse(readFileSync(join(root, file), 'utf8')) as { name: string; exports: object }
  return Object.keys(exports)
    .filter(entry => entry !== './internal')
    .map(entry => name + entry.slice(1))
})

async function programFor(entry: string): Promise<string> {
  const lines = Object.keys((await import(entry)) as object).map(
    name => `export const ${name}_ = all.${name}, ${name}_result = resultOf(all.${name}),
      ${name}_members = membersOf(${OPAQUE.includes(name) ? '{}' : `${name}_result`}), ${name}_inner = innerOf(${name}_members)`,
  )
  return [`import * as all from '${entry}'`, PRELUDE, ...lines].join('\n')
}

test('of the published packages', async () => {
  using folder = mkdtempDisposableSync(join(usable(inject('packed')).folder, 'declarations-'))
  for (const entry of entries)
    writeFileSync(join(folder.path, `${entry.replaceAll('/', '-')}.mts`), await programFor(entry))
  const compilerOptions = {
    ...{ declaration: true, noEmit: true, strict: true, skipLibCheck: true, target: 'esnext', module: 'nodenext' },
    ...{ types: ['node'], typeRoots: [join(root, 'node_modules/@types')] },
  }
  writeFileSync(join(folder.path, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  expect((await tsc(['-p', '.'], { cwd: folder.path })).stdout).toBe('')
})
