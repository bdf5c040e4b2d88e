// The last release is an oracle: its examples, benchmarks and workloads must pass on this working tree, too.
// `.ci/long oracle` runs this.
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { root, run } from '../harness/run.ts'
import { PREVIOUS } from '../mixed/releases.ts'
import { compare, type Verdict } from './compare.ts'
import { type Outcome, PARTS } from './parts.ts'
import { createWorkspace } from './workspaces.ts'

const SHOWN_LINES = 3
const USAGE = `node test/oracle/main.ts [--release COMMIT] [--candidate COMMIT] [PART[:PATTERN] …]

  --release COMMIT     has the programs, and says what must pass (the last release)
  --candidate COMMIT   must pass it too (this working tree)
  PART                 ${Object.keys(PARTS).join(', ')} (all)
  PATTERN              selects programs by their names, as in workloads:^pool`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { release: { type: 'string', default: PREVIOUS }, candidate: { type: 'string' }, help: { type: 'boolean' } },
})
const chosen = (positionals.length === 0 ? Object.keys(PARTS) : positionals).map(text => {
  const [name = '', ...pattern] = text.split(':')
  return { name, part: PARTS[name]!, pattern: new RegExp(pattern.join(':')) }
})
if (values.help || chosen.some(({ part }) => part === undefined)) {
  console.log(USAGE)
  process.exit(values.help ? 0 : 2)
}

const release = (await run('git', ['rev-parse', `${values.release}^{commit}`], { cwd: root })).stdout.trim()
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-oracle-')))
try {
  console.log(`The programs of ${release.slice(0, 8)}, on ${values.candidate ?? 'this working tree'}`)
  const onCandidate = await createWorkspace(join(folder, 'candidate'), release, values.candidate)
  let onRelease: Promise<string> | undefined
  for (const { name, part, pattern } of chosen) {
    const startedAt = performance.now()
    const programs = (await part.list(onCandidate)).filter(program => pattern.test(program)).toSorted()
    if (programs.length === 0) throw new Error(`no program of the part '${name}' matches ${pattern}`)
    const verdict = await compare(programs, {
      candidate: some => part.run(onCandidate, some),
      release: async some =>
        part.run(await (onRelease ??= createWorkspace(join(folder, 'release'), release, release)), some),
    })
    report(name, verdict, (performance.now() - startedAt) / 1_000)
    // If most checks pass on neither side, the set-up is broken, and proves nothing.
    if (verdict.regressions.length > 0 || verdict.unanswered.length > verdict.passed) process.exitCode = 1
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}

function report(part: string, { passed, regressions, flaky, unanswered }: Verdict, seconds: number): void {
  const counts = `${passed} pass, ${regressions.length} pass only on the release, ${unanswered.length} on neither side`
  console.log(`\n${part}: ${counts} (${seconds.toFixed(0)} s)`)
  const show = (mark: string, { program, failure = '' }: Outcome): void =>
    console.log(
      [
        `  ${mark} ${program}`,
        ...failure
          .split('\n')
          .filter(line => !/^\s+at /.test(line))
          .slice(0, SHOWN_LINES),
      ].join('\n      '),
    )
  for (const outcome of regressions) show('✗', outcome)
  for (const outcome of flaky) show('failed once:', outcome)
  for (const outcome of unanswered) show('on neither side:', outcome)
}
