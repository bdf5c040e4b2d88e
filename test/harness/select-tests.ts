// A setup file of Vitest. It skips the tests that test/deferred.txt gives to the other command.
import { beforeAll, inject, type RunnerTask } from 'vitest'
import { isDeferred, matches, RULES } from './deferred.ts'

declare module 'vitest' {
  export interface ProvidedContext {
    selection: 'kept' | 'deferred'
  }
}

const testsOf = (task: RunnerTask): RunnerTask[] => (task.type === 'suite' ? task.tasks.flatMap(testsOf) : [task])
const titleOf = ({ suite, name }: RunnerTask): string => (suite === undefined ? name : `${titleOf(suite)} > ${name}`)

/** A suite without a selected test is skipped too, so that its hooks do not start servers for nothing. */
function skipUnless(isSelected: (test: RunnerTask) => boolean, task: RunnerTask): void {
  if (!testsOf(task).some(isSelected)) Object.assign(task, { mode: 'skip', result: { state: 'skip' } })
  if (task.type === 'suite') for (const child of task.tasks) skipUnless(isSelected, child)
}

// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of fixtures from this pattern
beforeAll(({}, { file }) => {
  const rules = RULES.get(file.name) ?? []
  const wantsDeferred = inject('selection') === 'deferred'
  for (const task of file.tasks) skipUnless(test => isDeferred(rules, titleOf(test)) === wantsDeferred, task)

  const titles = testsOf(file).map(titleOf)
  for (const rule of rules)
    if (!titles.some(title => matches(rule, title)))
      console.warn(`test/deferred.txt: no test of ${file.name} matches '${rule}'`)
})
