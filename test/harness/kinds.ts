// The name of a test file says what the file starts and when it runs: `NAME[.KIND][.TIER].test.ts`.
// CONTRIBUTING.md has the table. vitest.config.ts makes its projects from this.

/** `pure` and `simulation` start no thread and no process. test/harness/stay-on-thread.ts enforces that. */
export type Kind = 'pure' | 'simulation' | 'threads' | 'processes'
/** `quick`: in `pnpm test`. `medium`: added by `test:all`. `slow`: in `test:slow`. `long`: in .ci/long. */
export type Tier = 'quick' | 'medium' | 'slow' | 'long'

const NAME = /(?:[./](simulation|threads|processes))?(?:\.(quick|medium|slow|long))?\.test\.ts$/

export function kindOf(file: string): Kind {
  return (NAME.exec(file)?.[1] as Kind | undefined) ?? 'pure'
}
/** A file that is not pure joins `pnpm test` only by its name, so that this command does not grow slow unnoticed. */
export function tierOf(file: string): Tier {
  return (NAME.exec(file)?.[2] as Tier | undefined) ?? (kindOf(file) === 'pure' ? 'quick' : 'medium')
}
export const staysOnThread = (file: string): boolean => kindOf(file) === 'pure' || kindOf(file) === 'simulation'
