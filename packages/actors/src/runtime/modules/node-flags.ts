// What Node.js itself was told on its command line, or in NODE_OPTIONS, and does not say anywhere else.
//
// Invariant: what was given last counts, and the command line before NODE_OPTIONS, as Node.js has it.

/** What `--name=…` says; undefined where it was not given. V8's own may be written with `_` for `-`. */
export function nodeFlag(name: string): string | undefined {
  const flag = new RegExp(`(?:^| )--${name.replaceAll('-', '[-_]')}[= ](\\S+)`, 'g')
  const all = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`
  return [...all.matchAll(flag)].at(-1)?.[1]
}
