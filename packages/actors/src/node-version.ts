// Fails with a clear message if Node.js is too old, before a missing feature causes an obscure error.
//
// Invariants:
// - This is the first import of the package's index, so it runs before all other modules.
// - The version equals `engines` in package.json, and test/outside runs on exactly that version.

const MIN_NODE_VERSION = [22, 13] as const

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (major < MIN_NODE_VERSION[0] || (major === MIN_NODE_VERSION[0] && minor < MIN_NODE_VERSION[1])) {
  throw new Error(
    `@troupe/actors needs Node.js ${MIN_NODE_VERSION.join('.')} or newer; this is ${process.versions.node}`,
  )
}
