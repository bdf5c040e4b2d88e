// The rules of the house over the whole repository. Each rule is also given a sample that breaks it and one that keeps
// it: a rule that cannot fail would let the house rot quietly. The rules themselves are in house.ts.
import { describe, expect, test } from 'vitest'
import * as house from '../tools/house.ts'

const tree = house.treeOf()

const a = 'packages/actors/src'
const home = ['', 'home', 'ann', 'troupe'].join('/')
const registry = ['https:', '', 'registry.example.com', 'left-pad'].join('/')
const pin = (version: string) => ['pnpm', version].join('@')

type Files = Record<string, string>
interface Case {
  rule: (tree: house.Tree) => string[]
  /** Each of these trees breaks the rule … */
  broken: Files[]
  /** … and this one does not. */
  kept: Files
}

const cases: Record<string, Case> = {
  'rooms import what stands above them': {
    rule: house.roomsAreKept,
    broken: [
      { [`${a}/core/turns/cell.ts`]: `import { Lane } from '../../runtime/lanes/lane.ts'` },
      { [`${a}/core/turns/cell.ts`]: `import type { System } from '../../system/system.ts'` },
      { [`${a}/core/turns/cell.ts`]: `import { Drain } from '../cluster/drain.ts'` },
      { [`${a}/core/frames/frame.ts`]: `import type { Cell } from '../turns/cell.ts'` },
      { [`${a}/core/turns/cell.ts`]: `export * from 'node:fs'` },
      { [`${a}/core/turns/cell.ts`]: `const fs = await import('node:fs')` },
      { [`${a}/core/turns/cell.ts`]: `let pack: import('msgpackr').Packr` },
      { [`${a}/runtime/lanes/lane.ts`]: `import { spawn } from '../../system/system.ts'` },
      { [`${a}/runtime/lanes/lane.ts`]: `import { ref } from '../../api/ref.ts'` },
      { [`${a}/api/ref.ts`]: `import { Lane } from '../runtime/lanes/lane.ts'` }, // above it, but it may touch Node.js
      { [`${a}/somewhere/new.ts`]: `` },
      { 'packages/paxos/src/ballot.ts': `import { behavior } from '@troupe/actors'` },
      { 'packages/paxos/src/replicated.ts': `import { ring } from '@troupe/ring'` },
      { 'packages/paxos/src/log/replica.ts': `import { Store } from '../disk/store.ts'` },
      { 'packages/paxos/src/disk/store.ts': `import { connect } from 'node:net'` },
      { 'packages/ring/src/hashing/strategies/jump.ts': `import { hash } from 'node:crypto'` },
    ],
    kept: {
      [`${a}/core/turns/cell.ts`]: `import { Mailbox } from './mailbox.ts'\nimport { ask } from '../actors/ask.ts'\n// import '../../system/system.ts'\nconst s = "from 'node:fs'"`,
      [`${a}/core/turns/cell.test.ts`]: `import { test } from 'vitest'`,
      [`${a}/runtime/lanes/lane.ts`]: `import { Packr } from 'msgpackr'\nimport { Cell } from '../../core/turns/cell.ts'\nimport 'node:os'`,
      [`${a}/system/system.ts`]: `import '../runtime/lanes/lane.ts'\nimport '../core/turns/cell.ts'\nimport '../api/ref.ts'`,
      'packages/paxos/src/replicated.ts': `import { behavior } from '@troupe/actors'\nimport './ballot.ts'`,
      'packages/ring/src/hashing/hash/hash.ts': `import { hash } from 'node:crypto'`,
      'packages/ring/src/hashing/strategies/jump.ts': `import '../hash/hash.ts'`,
    },
  },
  'only the files that put a thread together import the whole Core': {
    rule: house.onlyAssemblersImportCore,
    broken: [
      { [`${a}/hosting/host.ts`]: `import type { Core } from '../core/thread/core.ts'` },
      { [`${a}/core/thread/waiting.ts`]: `import { Core } from './core.ts'` },
      { [`${a}/system/closing/shutdown.ts`]: `let core: import('../../core/thread/core.ts').Core` },
    ],
    kept: {
      [`${a}/system/tracing.ts`]: `import { Core } from '../core/thread/core.ts'`,
      [`${a}/hosting/host.ts`]: `import type { HostingThread } from './thread.ts'`,
      [`${a}/core/timers.test.ts`]: `import { Core } from './thread/core.ts'`,
    },
  },
  'nothing inside a package imports its index.ts': {
    rule: house.nothingImportsAnIndex,
    broken: [
      { [`${a}/ref.ts`]: `import { thread } from './index.ts'` },
      { [`${a}/testing/probe.ts`]: `import type { Ref } from '../index.ts'` },
    ],
    kept: {
      [`${a}/ref.ts`]: `import { byIndex } from './core/by-index.ts'`,
      'packages/actors/test/api.test.ts': `import '../src/index.ts'`,
    },
  },
  'packages meet by their public names': {
    rule: house.packagesMeetByName,
    broken: [
      { 'apps/demo/src/main.ts': `import '../../../packages/actors/src/index.ts'` },
      { 'bench/subjects/local.ts': `import '@troupe/actors/src/core/cell.ts'` },
      { 'packages/ring/test/ring.test.ts': `import '../../actors/src/core/cell.ts'` },
      { 'packages/ring/src/ring.ts': `import '../../actors/test/fixtures/nats-server.ts'` },
      { 'test/likes.test.ts': `import '../packages/actors/src/core/cell.ts'` },
    ],
    kept: {
      'apps/demo/src/main.ts': `import '@troupe/actors'\nimport '@troupe/actors/testing'\nimport './table.ts'`,
      'packages/actors/test/api.test.ts': `import '../src/core/cell.ts'`,
      'bench/peers/nact.ts': `import '../harness.ts'`,
      'test/likes.test.ts': `import '../../packages/actors/test/fixtures/nats-server.ts'`,
    },
  },
  'no clock, randomness, process or timers in pure rooms': {
    rule: house.pureRoomsArePure,
    broken: [
      'Date.now()',
      'new Date()',
      'Date()',
      'Math.random()',
      'process.exit()',
      'performance.now()',
      'setTimeout(f, 1)',
      'setImmediate(f)',
      'queueMicrotask(f)',
      'const wait = setTimeout',
      'const { now } = performance',
      'const tools = { process }',
      'const name = tools[process]',
      'globalThis.setTimeout(f)',
      'console.log(1)',
      'crypto.randomUUID()',
      'const f = () => { class Q { #t = [Date.now()] } }',
    ].map(text => ({ [`${a}/core/turns/cell.ts`]: text })),
    kept: {
      [`${a}/core/turns/cell.ts`]: `// Date.now()\nplatform.setTimeout('process')\nnew Date(0)\ninterface Q { process(): void; performance: number }\nplatform.now({ process: 1 })`,
      [`${a}/core/turns/cell.test.ts`]: `Date.now()`,
      [`${a}/runtime/lanes/clock.ts`]: `Date.now()`,
    },
  },
  'imports make no cycle': {
    rule: house.importsMakeNoCycle,
    broken: [
      { [`${a}/a.ts`]: `import './b.ts'`, [`${a}/b.ts`]: `import './a.ts'` },
      {
        [`${a}/a.ts`]: `import './b.ts'`,
        [`${a}/b.ts`]: `export * from './core/c.ts'`,
        [`${a}/core/c.ts`]: `import { type A } from '../a.ts'`,
      },
      { [`${a}/a.ts`]: `import './a.ts'` },
    ],
    kept: {
      [`${a}/a.ts`]: `import './b.ts'\nimport './c.ts'`,
      [`${a}/b.ts`]: `import './c.ts'`,
      [`${a}/c.ts`]: `import type { A } from './a.ts'`,
    },
  },
  'names say something': {
    rule: house.namesSaySomething,
    broken: ['utils.ts', 'core/helpers.ts', 'common.ts', 'edge/types.ts', 'util.test.ts'].map(name => ({
      [`${a}/${name}`]: '',
    })),
    kept: { [`${a}/core/mailbox.ts`]: '', 'packages/actors/test/types/refs.ts': '', [`${a}/record-types.ts`]: '' },
  },
  'folders are the planned ones': {
    rule: house.foldersAreThePlanned,
    broken: [{ 'scripts/build.ts': '' }, { 'packages/tools/src/index.ts': '' }, { 'apps/site/src/main.ts': '' }],
    kept: {
      'packages/ring/src/index.ts': '',
      'apps/demo/package.json': '',
      'README.md': '',
      '.ci/run': '',
      'bench/main.ts': '',
    },
  },
  'nothing names a machine or a registry': {
    rule: house.nothingNamesAMachine,
    broken: [
      { 'docs/start.md': `cd ${home}` },
      { 'pnpm-lock.yaml': `  resolution: {${'tar' + 'ball'}: x.tgz}` },
      { 'docs/start.md': `see ${registry}` },
      { '.npmrc': ['registry', '//mirror/'].join('=') },
    ],
    kept: { 'docs/start.md': 'see https://example.org/home/page and ./work/it, packages/root/x, `registry` of names' },
  },
  'one pnpm is pinned': {
    rule: house.onePnpmIsPinned,
    broken: [{ 'README.md': `npx ${pin('12.1.0')} test`, '.ci/run': `npx ${pin('12.2.0')} test` }],
    kept: { 'README.md': `npx ${pin('12.1.0')} test.`, '.ci/run': `npx ${pin('12.1.0')} test` },
  },
}

test('the tree was read', () => {
  for (const path of ['package.json', '.ci/run', '.gitignore', 'packages/actors/src/index.ts', 'test/tools/house.ts']) {
    expect(tree.has(path), path).toBe(true)
  }
  expect([...tree.keys()].filter(path => path.includes('node_modules'))).toEqual([])
})

describe.each(Object.entries(cases))('%s', (_, { rule, broken, kept }) => {
  test('in this repository', () => expect(rule(tree)).toEqual([]))
  test('is broken by each bad sample', () => {
    for (const files of broken) expect(rule(new Map(Object.entries(files))), JSON.stringify(files)).toHaveLength(1)
  })
  test('is kept by the good one', () => expect(rule(new Map(Object.entries(kept)))).toEqual([]))
})

test('a file is judged by its syntax, not by its comments and strings', () => {
  const found = (text: string) =>
    house.importsOf(text).map(({ specifier, erased }) => specifier + (erased ? ' erased' : ''))
  expect(found(`import a from './a.ts'; export { b } from './b.ts'; export * from './c.ts'; import('./d.ts')`)).toEqual(
    ['./a.ts', './b.ts', './c.ts', './d.ts'],
  )
  expect(found(`import type { A } from './a.ts'; export type { B } from './b.ts'; let c: import('./c.ts').C`)).toEqual([
    './a.ts erased',
    './b.ts erased',
    './c.ts erased',
  ])
  expect(found(`// import './a.ts'\nconst text = "import './b.ts'"`)).toEqual([])
})
