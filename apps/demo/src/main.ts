// The demo's entry: turns Node's compile cache on, and then loads the command (command.ts).
//
// The demo runs from TypeScript sources, whose types each thread and process would strip again. Static imports are
// loaded before any code can turn the cache on, so this file has none of its own modules.
import { enableCompileCache, flushCompileCache } from 'node:module'

enableCompileCache()
process.once('SIGINT', endWhileLoading)
// package managers pass on the -- that ends their own options
const args = process.argv.slice(2).filter((arg, at) => at > 0 || arg !== '--')
if (args[0] === 'cluster') {
  const { isBundled, runBundled } = await import('./bundled.ts')
  if (!isBundled()) {
    process.off('SIGINT', endWhileLoading)
    process.exit(await runBundled())
  }
}
const { runCommand } = await import('./command.ts')
flushCompileCache() // worker threads load the same modules, and Node.js would write the cache only at exit
const running = runCommand(args)
process.off('SIGINT', endWhileLoading)
await running

function endWhileLoading(): never {
  process.stderr.write('demo: interrupted before it had started\n')
  process.exit(130)
}
