// Projects the United States and their airports for the page, which then needs no library to draw them.
//
// Invariant: outlines and airports use the same projections. An airport outside of them has no position.
import { readFile } from 'node:fs/promises'
import { geoAlbersUsa, geoConicEqualArea, geoPath } from 'd3-geo'
import { merge, mesh } from 'topojson-client'
import type { GeometryCollection, MultiPolygon, Polygon, Topology } from 'topojson-specification'
import { airportRows, dataFile } from '../input/airport-names.ts'

export interface Chart {
  readonly width: number
  readonly height: number
  /** SVG paths: the land, and the borders between states. */
  readonly land: string
  readonly borders: string
  readonly positions: Readonly<Record<string, readonly [x: number, y: number]>>
}

const [WIDTH, HEIGHT] = [1_000, 600]
/** The FIPS codes of Puerto Rico and the Virgin Islands, which the usual projection leaves out. */
const CARIBBEAN = new Set<unknown>([72, 78])

const mainland = geoAlbersUsa().scale(1_250).translate([505, 295])
const caribbean = geoConicEqualArea()
  .rotate([66, 0])
  .center([0, 18])
  .parallels([8, 18])
  .scale(1_500)
  .translate([915, 560])

export async function chart(): Promise<Chart> {
  const us = JSON.parse(await readFile(dataFile('us-10m.json'), 'utf8')) as Topology<{ states: GeometryCollection }>
  const states = us.objects.states.geometries as (Polygon | MultiPolygon)[]
  const islands = states.filter(({ id }) => CARIBBEAN.has(id))
  const draw = geoPath(mainland).digits(1)
  const positions: Record<string, [number, number]> = {}
  for await (const { iata, latitude, longitude } of airportRows()) {
    const place: [number, number] = [Number(longitude), Number(latitude)]
    const position = (isCaribbean(place) ? caribbean : mainland)(place)
    if (position !== null) positions[iata] = [Math.round(position[0]), Math.round(position[1])]
  }
  return {
    width: WIDTH,
    height: HEIGHT,
    land: `${draw(merge(us, states))}${geoPath(caribbean).digits(1)(merge(us, islands))}`,
    borders: draw(mesh(us, us.objects.states, (a, b) => a !== b))!,
    positions,
  }
}

const isCaribbean = ([longitude, latitude]: [number, number]): boolean =>
  longitude > -68 && longitude < -64 && latitude > 17 && latitude < 19
