// A setup file of Vitest. It fixes the seed of all properties, so that a run repeats. .ci/long draws and prints a new one.
import fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) })
