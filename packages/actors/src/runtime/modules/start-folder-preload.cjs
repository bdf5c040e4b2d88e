// The first preload of a worker thread. It lets the program's own preloads see the start folder: see start-folder.ts.
// It is CommonJS, because it runs before any loader has been set up.
if (!require('node:worker_threads').isMainThread) {
  const cwd = process.cwd.bind(process)
  process.cwd = () => process.env.TROUPE_START_FOLDER ?? cwd()
}
