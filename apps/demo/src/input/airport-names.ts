// Names and cities of airports, and the flights that come with the demo: both from the vega-datasets package.
//
// Invariant: an unknown airport is not an error. It has no name, and is shown by its code alone.
import { createReadStream } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { dirname, join } from 'node:path'
import { compose } from 'node:stream'
import { parse } from 'csv-parse'

export interface AirportName {
  /** The airport's name without the word "International", such as `Chicago O'Hare`. */
  name: string
  city: string
}

/** The path of one of the package's data files. */
export function dataFile(name: string): string {
  const found = findPackageJSON('vega-datasets', import.meta.url)
  if (found === undefined) throw new Error('vega-datasets is not installed')
  return join(dirname(found), 'data', name)
}

/** A row of the package's list of airports. */
export type AirportRow = Record<'iata' | 'name' | 'city' | 'latitude' | 'longitude', string>

/** Yields all airports that the package knows. */
export function airportRows(): AsyncIterable<AirportRow> {
  return compose(createReadStream(dataFile('airports.csv')), parse({ columns: true }))
}

/** Returns the names and cities for these airport codes, omitting unknown codes. */
export async function namesOf(codes: Iterable<string>): Promise<Map<string, AirportName>> {
  const wanted = new Set(codes)
  const names = new Map<string, AirportName>()
  for await (const { iata, name, city } of airportRows()) {
    if (wanted.has(iata)) names.set(iata, { name: name.replace(/ (International|Intl)\b/, ''), city })
  }
  return names
}
