// Reads Node.js flags that no API exposes from the command line and NODE_OPTIONS.
//
// Invariant: as in Node.js, the last occurrence wins, and the command line overrides NODE_OPTIONS.

/** Returns the value of `--name=…`, or undefined if it is not set. V8 flags may use `_` in place of `-`. */
export function nodeFlag(name: string): string | undefined {
  const flag = new RegExp(`(?:^| )--${name.replaceAll('-', '[-_]')}[= ](\\S+)`, 'g')
  const all = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`
  return [...all.matchAll(flag)].at(-1)?.[1]
}
