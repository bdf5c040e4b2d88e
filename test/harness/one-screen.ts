// The reporter of `pnpm test`: a dot for each file, then the failures and the totals.
import { MinimalReporter, type TestModule } from 'vitest/node'

const FILES_PER_LINE = 80

// oxlint-disable-next-line import/no-default-export -- Vitest takes a reporter from there
export default class OneScreen extends MinimalReporter {
  #files = 0

  override onTestModuleEnd(file: TestModule): void {
    process.stdout.write(`${file.ok() ? '.' : 'x'}${++this.#files % FILES_PER_LINE === 0 || !file.ok() ? '\n' : ''}`)
    super.onTestModuleEnd(file)
  }
}
