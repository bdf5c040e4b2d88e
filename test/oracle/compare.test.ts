import { expect, test } from 'vitest'
import { compare, type Side } from './compare.ts'

/** A side on which some programs fail: each as often as it is named. It skips the program `lost`, if that is named. */
function side(...failing: string[]): Side & { runs: string[] } {
  const runs: string[] = []
  const run: Side = async programs => {
    runs.push(programs.join())
    return programs
      .filter(program => program !== 'lost' || !failing.includes(program))
      .map(program => {
        const at = failing.indexOf(program)
        return { program, failure: at < 0 ? undefined : failing.splice(at, 1)[0] }
      })
  }
  return Object.assign(run, { runs })
}

test('only what the release passes, and the candidate fails twice or leaves out, is a regression', async () => {
  const [candidate, release] = [side('broken', 'broken', 'flaky', 'hard', 'lost'), side('hard')]
  const programs = ['fine', 'broken', 'flaky', 'hard', 'lost']
  const { passed, ...lists } = await compare(programs, { candidate, release })
  const names = Object.entries(lists).map(
    ([kind, outcomes]) => `${kind}: ${outcomes.map(({ program }) => program).join()}`,
  )
  expect([passed, ...names]).toEqual([1, 'regressions: broken,lost', 'flaky: flaky', 'unanswered: hard'])
  expect(release.runs).toEqual(['broken,flaky,hard,lost'])
})

test('the release does not run if the candidate passes', async () => {
  const release = side()
  expect((await compare(['fine'], { candidate: side(), release })).regressions).toEqual([])
  expect(release.runs).toEqual([])
})
