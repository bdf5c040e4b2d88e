// The work of the program tiles.
const width = 1024
export const indexes = (count: number): IterableIterator<number> => new Array<never>(count).keys()
/** An RGBA tile of 4 MiB. */
export const tileOf = (index: number): Uint8Array =>
  new Uint8Array(Buffer.alloc(4 * width * width, `tile ${index} of a large picture`).buffer)
export function blur(from: Uint8Array): Uint8Array {
  const [to, row] = [new Uint8Array(from.length), 4 * width]
  for (let i = row; i < from.length - row; i++)
    to[i] = (4 * from[i]! + from[i - 4]! + from[i + 4]! + from[i - row]! + from[i + row]!) >> 3
  return to
}
