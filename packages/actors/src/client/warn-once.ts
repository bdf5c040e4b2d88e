// Warns on the console, for code that has no system to log to.

const MAX_WARNINGS = 100
const printedWarnings = new Set<string>()

/** For a mistake in a program's declarations, which belong to no system that could log it. */
export function warnOnce(text: string): void {
  if (printedWarnings.has(text) || printedWarnings.size >= MAX_WARNINGS) return
  printedWarnings.add(text)
  console.warn(`TroupeWarning: ${text}`)
}
