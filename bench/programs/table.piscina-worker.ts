// Piscina's worker file for the program table.
import { workerData } from 'piscina'
import { lookUp } from './table.work.ts'

export const work = (addresses: number[]): number[] => lookUp(workerData, addresses)
