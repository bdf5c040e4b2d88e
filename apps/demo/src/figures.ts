// What an airport counts, and the figures that it reports. The airports in memory and the persistent ones share this.
//
// Invariant: `departed` and `landed` only grow, by one for each flight.

export interface Figures {
  departed: number
  landed: number
  /** The sum of the delays of all landed flights, in minutes. */
  delayTotal: number
  /** The greatest delay of a landed flight, in minutes: negative if all were early, 0 without landings. */
  longestDelay: number
  /** The hour, 0–23, in which most flights depart; the earlier on a tie; null without departures. */
  busiestHour: number | null
}

/** The part of an airport's state from which its figures follow. */
export interface Counts extends Omit<Figures, 'busiestHour'> {
  /** The number of departures in each hour of the day. */
  readonly departures: number[]
}

export function noCounts(): Counts {
  return { departures: new Array<number>(24).fill(0), departed: 0, landed: 0, delayTotal: 0, longestDelay: 0 }
}

export function countDeparture(counts: Counts, hour: number): void {
  counts.departed++
  counts.departures[hour] = (counts.departures[hour] ?? 0) + 1
}

export function countLandings(counts: Counts, delays: readonly number[]): void {
  for (const delay of delays) {
    if (counts.landed === 0 || delay > counts.longestDelay) counts.longestDelay = delay
    counts.landed++
    counts.delayTotal += delay
  }
}

export function figuresOf({ departed, landed, delayTotal, longestDelay, departures }: Counts): Figures {
  const max = Math.max(...departures)
  return { departed, landed, delayTotal, longestDelay, busiestHour: max === 0 ? null : departures.indexOf(max) }
}
