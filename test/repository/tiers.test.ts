// Each test file runs in the tier that its name says, and `pnpm test` reaches every package.
import { expect, test } from 'vitest'
import { grounds } from '../harness/built.ts'
import { isDeferred, parseRules, RULES } from '../harness/deferred.ts'
import { tierOf } from '../harness/kinds.ts'
import { treeOf } from '../tools/house.ts'

const configured = grounds.flatMap(ground => ground.tests)

test('the runner knows every test file', () => {
  const files = [...treeOf().keys()].filter(
    file => /\.(test|spec)\.\w+$/.test(file) && !/^test\/outside\/|\/template\//.test(file),
  )
  expect(configured.toSorted()).toEqual(files.toSorted())
})

test('no name has its tier where the runner does not read it', () => {
  expect(configured.filter(file => /\.(quick|medium|slow|long)\.(?!test\.ts$)/.test(file))).toEqual([])
})

test('test/deferred.txt names only existing files of the tiers medium and slow', () => {
  const deferrable = configured.filter(file => ['medium', 'slow'].includes(tierOf(file)))
  expect([...RULES.keys()].filter(file => !deferrable.includes(file))).toEqual([])
})

test('`isDeferred` holds for a whole title that a `-` line matches, unless a `+` line does too', () => {
  const rules = parseRules('# note\na.ts\n- close() > seed *\n+ * seed 1\n\nb.ts\n- *\n').get('a.ts')!
  const titles = ['close() > seed 1', 'close() > seed 12', 'close > seed 2', 'after close() > seed 2']
  expect(titles.filter(title => isDeferred(rules, title))).toEqual(['close() > seed 12'])
})

test.each(['packages/actors', 'packages/paxos', 'packages/ring', 'packages/lock', 'apps/demo'])(
  'the quick tier has tests of %s',
  folder => expect(configured.some(file => file.startsWith(folder) && tierOf(file) === 'quick')).toBe(true),
)
