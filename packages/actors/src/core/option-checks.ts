// The check of one value, for arguments and for options that no rule of `checkOptions` describes. `call` names the
// calling function in the error.
//
// Invariant: the checks for one kind of value pass `undefined`, which stands for the default.
import { invalidOption } from '../client/check-options.ts'

/** Throws InvalidCall unless `isValid`. `wanted` completes the sentence "it must be". */
export function checkOption(call: string, name: string, value: unknown, isValid: boolean, wanted: string): void {
  if (!isValid) throw invalidOption(call, name, value, wanted)
}

export function checkFlag(call: string, name: string, value: boolean | undefined): void {
  checkOption(call, name, value, value === undefined || typeof value === 'boolean', 'true or false')
}

export function checkTimeout(call: string, name: string, ms: number | undefined): void {
  checkOption(call, name, ms, ms === undefined || (typeof ms === 'number' && ms >= 0), 'a number of ms, 0 or more')
}

export function checkPositive(call: string, name: string, value: number | undefined): void {
  checkOption(call, name, value, value === undefined || (typeof value === 'number' && value > 0), 'a number above 0')
}

export function checkChoice(call: string, name: string, value: string | undefined, choices: readonly string[]): void {
  if (value !== undefined && !choices.includes(value))
    checkOption(call, name, value, false, `one of ${choices.join(', ')}`)
}
