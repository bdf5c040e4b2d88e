// Piscina's worker file for the program tiles.
import { move } from 'piscina'
import { blur } from './tiles.work.ts'

export const work = (tile: Uint8Array): unknown => move(blur(tile))
