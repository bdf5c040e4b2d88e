// Parses the cells of a flight file, CSV or JSON: numbers, airport codes, and dates with times, in the formats that
// people and spreadsheets use.
//
// Invariants:
// - The functions are pure: only the cell's text and the user's options matter.
// - Nothing is guessed. An ambiguous cell yields both readings, and the caller decides whether that matters.
// - A cell without a valid reading yields undefined.

/** The possible decimal marks. */
export const decimals = ['point', 'comma'] as const
export type Decimal = (typeof decimals)[number]
/** The possible orders of day and month in a date that ends with its year. */
export const dateOrders = ['day-first', 'month-first'] as const
export type DateOrder = (typeof dateOrders)[number]

const PRINTABLE = /^[\x20-\x7e]*$/

/** Normalizes wide characters, dashes, quotes and spaces to ASCII, and removes invisible characters. */
export function normalizeText(text: string): string {
  if (PRINTABLE.test(text)) return text.trim()
  return text
    .replace(/[\uff01-\uff5e]/g, wide => String.fromCharCode(wide.charCodeAt(0) - 0xfee0))
    .replace(/[\u2010-\u2015\u2212\ufe63]/g, '-')
    .replace(/[\u2018\u2019]/g, "'")
    .replace(/[\0\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g, '')
    .replace(/\s+/g, ' ')
    .trim()
}

/** Parses an airport code of three or four letters or digits, and returns it in capitals. */
export function codeIn(text: string): string | undefined {
  if (/^[A-Z0-9]{3,4}$/.test(text)) return text
  const code = normalizeText(text)
  return /^[A-Za-z0-9]{3,4}$/.test(code) ? code.toUpperCase() : undefined
}

/** A parsed number, or both readings of an ambiguous one: with a decimal point, and with a decimal comma. */
export type NumberRead = number | readonly [point: number, comma: number] | undefined

/** Patterns for unsigned numbers with optional thousands separators: 1,234.5 or 1.234,5 or 1 234,5 or 1'234.5. */
const unsigned: { readonly [decimal in Decimal]: RegExp } = {
  point: /^(?:\d+|[1-9]\d{0,2}([, '])\d{3}(?:\1\d{3})*)(?:\.\d+)?(?:e[+-]?\d\d?)?$/i,
  comma: /^(?:\d+|[1-9]\d{0,2}([. '])\d{3}(?:\1\d{3})*)(?:,\d+)?(?:e[+-]?\d\d?)?$/i,
}

export function numberIn(text: string, decimal?: Decimal): NumberRead {
  if (/^-?\d+$/.test(text)) return Number(text)
  const { sign, digits } = signed(normalizeText(text))
  const point = decimal === 'comma' || !unsigned.point.test(digits) ? undefined : Number(digits.replace(/[, ']/g, ''))
  const comma =
    decimal === 'point' || !unsigned.comma.test(digits)
      ? undefined
      : Number(digits.replace(/[. ']/g, '').replace(',', '.'))
  if (point === undefined) return comma === undefined ? undefined : sign * comma
  return comma === undefined || comma === point ? sign * point : [sign * point, sign * comma]
}

/** Splits off a number's sign. Negative numbers are written -4, 4- or (4). */
function signed(text: string): { sign: 1 | -1; digits: string } {
  if (text.startsWith('(') && text.endsWith(')')) return { sign: -1, digits: text.slice(1, -1).trim() }
  if (text.startsWith('-')) return { sign: -1, digits: text.slice(1).trim() }
  if (text.endsWith('-')) return { sign: -1, digits: text.slice(0, -1).trim() }
  return { sign: 1, digits: text.startsWith('+') ? text.slice(1) : text }
}

export interface Moment {
  /** The hour of the day, 0 to 23. */
  readonly hour: number
  /**
   * The order of day and month that the date implies, or `either` if both fit. Undefined if the format fixes the order.
   */
  readonly order?: DateOrder | 'either' | undefined
}

/** One preallocated parse result for each hour of the day, returned for all unambiguous dates. */
const clear: readonly Moment[] = Array.from({ length: 24 }, (_, hour) => ({ hour }))

const USUAL = /^(\d{4})([/-])(\d\d)\2(\d\d)[ T]([01]\d|2[0-3]):[0-5]\d(?::[0-5]\d)?$/
const DAY_AND_TIME = /^(.*?\d),?(?: |T)(\d\d?):([0-5]\d)(?::[0-5]\d(?:[.,]\d+)?)?(?: ?([ap])\.? ?m\.?)?$/i

export function momentIn(text: string): Moment | undefined {
  const usual = USUAL.exec(text)
  if (usual !== null) {
    return isDay(Number(usual[1]), Number(usual[3]), Number(usual[4])) ? clear[Number(usual[5])] : undefined
  }
  const parts = DAY_AND_TIME.exec(normalizeText(text))
  if (parts === null) return undefined
  const hour = hourOf(Number(parts[2]), parts[4]?.toLowerCase())
  const order = hour === undefined ? undefined : orderOf(parts[1]!)
  if (hour === undefined || order === undefined) return undefined
  return order === 'clear' ? clear[hour] : { hour, order }
}

function hourOf(hour: number, half: string | undefined): number | undefined {
  if (half === undefined) return hour < 24 ? hour : undefined
  return hour >= 1 && hour <= 12 ? (hour % 12) + (half === 'p' ? 12 : 0) : undefined
}

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']
const MONTH =
  'jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?'
const YEAR_FIRST = /^(\d{4})([/.-])(\d\d?)\2(\d\d?)$/
const YEAR_LAST = /^(\d\d?)([/.-])(\d\d?)\2(\d{4}|\d\d)$/
const DAY_NAMED = new RegExp(`^(\\d\\d?)[ -](${MONTH})\\.?[ -](\\d{4}|\\d\\d)$`, 'i')
const MONTH_NAMED = new RegExp(`^(${MONTH})\\.? (\\d\\d?),? (\\d{4})$`, 'i')

/** Returns the order of day and month that a date implies, or undefined if the date is invalid. */
function orderOf(day: string): DateOrder | 'either' | 'clear' | undefined {
  const last = YEAR_LAST.exec(day)
  if (last === null) return isNamedDay(day) ? 'clear' : undefined
  const [first, second, year] = [Number(last[1]), Number(last[3]), Number(last[4])]
  const dayFirst = isDay(year, second, first)
  if (last[2] === '.') return dayFirst ? 'clear' : undefined // dates with dots always have the day first
  const monthFirst = isDay(year, first, second)
  if (dayFirst && monthFirst) return first === second ? 'clear' : 'either'
  return dayFirst ? 'day-first' : monthFirst ? 'month-first' : undefined
}

/** True for a valid date that is unambiguous, because its year comes first or its month is a name. */
function isNamedDay(text: string): boolean {
  const numbers = YEAR_FIRST.exec(text)
  if (numbers !== null) return isDay(Number(numbers[1]), Number(numbers[3]), Number(numbers[4]))
  const dayFirst = DAY_NAMED.exec(text)
  if (dayFirst !== null) return isDay(Number(dayFirst[3]), monthOf(dayFirst[2]!), Number(dayFirst[1]))
  const monthFirst = MONTH_NAMED.exec(text)
  return monthFirst !== null && isDay(Number(monthFirst[3]), monthOf(monthFirst[1]!), Number(monthFirst[2]))
}
const monthOf = (name: string): number => months.indexOf(name.slice(0, 3).toLowerCase()) + 1

/** True if the date exists. A two-digit year counts as one of this century. */
function isDay(year: number, month: number, day: number): boolean {
  const leap = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0
  const days = month === 2 ? (leap ? 29 : 28) : month === 4 || month === 6 || month === 9 || month === 11 ? 30 : 31
  return month >= 1 && month <= 12 && day >= 1 && day <= days
}

/** Matches a spreadsheet's serial date: a number of days, for the years 1900 to 2173. */
const SERIAL = /^\d{1,5}(?:[.,]\d+)?$/
const SECONDS = 86_400

/** The hour of a date that a spreadsheet has written as a number of days, with the time as its fraction. */
export function serialHourIn(cell: string | number): { hour: number; whole: boolean } | undefined {
  const text = typeof cell === 'number' ? String(cell) : normalizeText(cell)
  const days = SERIAL.test(text) ? Number(text.replace(',', '.')) : 0
  if (days < 1) return undefined
  // rounds, because a minute is not an exact decimal fraction of a day
  const second = Math.round((days % 1) * SECONDS) % SECONDS
  return { hour: Math.floor(second / 3_600), whole: Number.isInteger(days) }
}
