// `node test/tools/summary.ts STATUS REPORT…` ends a run of CI: it prints the slowest files in Vitest's JSON reports, the failed
// tests, and then the line `N passed, N failed`. STATUS is the exit status of the test commands.
//
// A file that could not be loaded has no tests to count, so it counts as one failure. So does a missing report, and a run
// that failed for another reason, such as an unhandled error.
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'

interface TestResult {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[] | null
}
interface FileResult {
  readonly name: string
  readonly status: string
  readonly startTime: number
  readonly endTime: number
  readonly assertionResults: readonly TestResult[]
}
interface Report {
  readonly numPassedTests: number
  readonly numFailedTests: number
  readonly testResults: readonly FileResult[]
}

const SLOWEST_FILES = 20

const secondsOf = ({ startTime, endTime }: FileResult): number => (endTime - startTime) / 1000
const failedToLoad = (file: FileResult): boolean =>
  file.status === 'failed' && !file.assertionResults.some(({ status }) => status === 'failed')

const [status, ...paths] = process.argv.slice(2)
const files: FileResult[] = []
let passed = 0
let failed = 0
for (const path of paths) {
  try {
    const report = JSON.parse(readFileSync(path, 'utf8')) as Report
    files.push(...report.testResults)
    passed += report.numPassedTests
    failed += report.numFailedTests + report.testResults.filter(failedToLoad).length
  } catch (error) {
    console.error(`no report of the tests: ${(error as Error).message}`)
    failed++
  }
}
if (failed === 0 && status !== '0') failed = 1

console.log('The slowest files:')
for (const file of files.toSorted((a, b) => secondsOf(b) - secondsOf(a)).slice(0, SLOWEST_FILES))
  console.log(`${secondsOf(file).toFixed(0).padStart(5)} s  ${relative('.', file.name)}`)
for (const file of files.filter(file => file.status === 'failed')) {
  console.log(`\n✗ ${relative('.', file.name)}`)
  for (const { fullName, failureMessages } of file.assertionResults.filter(test => test.status === 'failed'))
    console.log(`  ${fullName}: ${failureMessages?.[0]?.split('\n')[0] ?? 'failed'}`)
}
console.log(`\n${passed} passed, ${failed} failed`)
