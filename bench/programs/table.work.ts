// The work of the program table.
/** 96 MB of sorted address ranges in shared memory, as in a GeoIP database. */
export function loadTable(): Uint32Array {
  const table = new Uint32Array(new SharedArrayBuffer(96_000_000))
  for (let i = 1; i < table.length; i++) table[i] = table[i - 1]! + 1 + (Math.imul(i, 2_654_435_761) >>> 24)
  return table
}
export function* requests(count: number): Generator<number[]> {
  for (let n = 0; n < count; n++)
    yield Array.from({ length: 200 }, (_, i) => Math.imul(200 * n + i, 2_246_822_519) >>> 1)
}
export const lookUp = (table: Uint32Array, addresses: number[]): number[] =>
  addresses.map(address => {
    let low = 0
    for (let high = table.length; high - low > 1;) {
      const middle = (low + high) >>> 1
      if (table[middle]! <= address) low = middle
      else high = middle
    }
    return low
  })
let sum = 0
export const total = (): number => sum
export const add = (ranges: number[]): void => ranges.forEach(range => (sum += range))
