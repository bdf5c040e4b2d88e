// Erlang and Go on the programs of the Savina suite: savina.erl and savina.go, each in a process of its own.
//
// Settings: their defaults, so both use all cores. Erlang's limit of processes is raised for Skynet. They take their
// own times, so their start is not counted. Each is measured where it is on the PATH, and left out otherwise.
import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Trial, Trials } from '../harness/measure.ts'
import { compiled } from '../harness/steady.ts'
import { PROGRAMS, type Runs, timeProgram } from '../workloads/savina-runs.ts'

/** Kept between trials. */
const BUILT = join(import.meta.dirname, '../../node_modules/.cache/troupe-bench')

type Command = readonly [program: string, ...args: string[]]

function execute([program, ...args]: Command): void {
  execFileSync(program, args, { cwd: BUILT, stdio: ['ignore', 'pipe', 'inherit'] })
}

function trialsOf(source: string, output: string, build: Command, start: Command): Trials {
  const trial =
    (name: string): Trial =>
    async plan => {
      mkdirSync(BUILT, { recursive: true })
      const builtAt = statSync(join(BUILT, output), { throwIfNoEntry: false })?.mtimeMs ?? 0
      const path = join(import.meta.dirname, source)
      if (builtAt < statSync(path).mtimeMs) execute([...build, path])
      const [program, ...args] = start
      const child = spawn(program, [...args, name], { cwd: BUILT, stdio: ['pipe', 'pipe', 'inherit'] })
      const answers = createInterface(child.stdout)[Symbol.asyncIterator]()
      return await timeProgram(compiled(plan), async (budgetMs, longRunMs) => {
        child.stdin.write(`${budgetMs} ${longRunMs}\n`)
        const { value, done } = await answers.next()
        if (done) throw new Error(`${source} has ended in ${name}`)
        return JSON.parse(value) as Runs
      })
    }
  return Object.fromEntries(PROGRAMS.map(name => [`savina-${name}`, trial(name)]))
}

export const erlang: Trials = trialsOf(
  'savina.erl',
  'savina.beam',
  ['erlc'],
  ['erl', '-noshell', '+P', '4000000', '-run', 'savina', 'main'],
)
export const go: Trials = trialsOf('savina.go', 'savina', ['go', 'build', '-o', 'savina'], [join(BUILT, 'savina')])
