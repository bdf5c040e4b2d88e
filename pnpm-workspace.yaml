packages:
  - packages/*
  - apps/*
  - bench
  - test/openapi
# The packages are at hand for documents, tests and bench, though the root's package.json does not name them: npm, which builds
# an installation from git, has no word for that.
publicHoistPattern: ['@troupe/*']
# The first `pnpm demo` or `pnpm test` in a fresh clone installs by itself.
verifyDepsBeforeRun: install
# Scripts run on the Node.js that the workspace brings (package `node`), whatever Node.js runs pnpm.
nodeVersion: 26.10.0
allowBuilds:
  node: true # the runtime: its install script links the binary for this platform
  msgpackr-extract: false # optional native string decoder of msgpackr; not needed
  protobufjs: false # of etcd3; its script only warns about versions
