// The check for unknown options, for hosts and gateways. A misspelt option would otherwise be ignored silently.
//
// Invariant: the check only describes the problem. Each caller throws its own error, which names the call.

/** Returns a message that names the first key of `options` that is not `known`, or undefined if all keys are known. */
export function describeUnknownOption(options: object, known: readonly string[]): string | undefined {
  const unknown = Object.keys(options).find(name => !known.includes(name))
  return unknown === undefined ? undefined : `there is no option '${unknown}'; there are ${known.join(', ')}`
}
