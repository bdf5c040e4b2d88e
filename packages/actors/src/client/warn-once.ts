// Warns on the console, for code that has no system to log to.

const MAX_WARNINGS = 100
const printedWarnings = new Set<string>()

/** Prints a warning once on the console. For mistakes in declarations, where no system exists to log them. */
export function warnOnce(text: string): void {
  if (printedWarnings.has(text) || printedWarnings.size >= MAX_WARNINGS) return
  printedWarnings.add(text)
  console.warn(`TroupeWarning: ${text}`)
}
