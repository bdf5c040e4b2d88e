// Where the searches of `.ci/long` begin. It draws and prints a new FIRST_SEED for each run.

/** Returns FIRST_SEED from the environment, or else `usual`. */
export const firstSeed = (usual: number): number => Number(process.env['FIRST_SEED'] ?? usual)

/** Returns `count` consecutive seeds from `firstSeed(usual)` on. */
export const seedsFrom = (usual: number, count: number): number[] =>
  Array.from({ length: count }, (_, index) => firstSeed(usual) + index)
