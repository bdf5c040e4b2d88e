// Warns of a misspelt option of `assign`. It cannot throw, as released programs may pass such options.

const MAX_WARNINGS = 100
const warned = new Set<string>()

export function warnOfAssignOptions(options: object): void {
  for (const [name, value] of Object.entries(options)) {
    if (name === 'bound' || value === undefined || warned.has(name) || warned.size >= MAX_WARNINGS) continue
    warned.add(name)
    console.warn(`TroupeWarning: assign: there is no option ${JSON.stringify(name)}; there is only bound`)
  }
}
