import fc from 'fast-check'
import { expect, test } from 'vitest'
import { withoutFence } from './code-fence.ts'

async function* inPieces(text: string, size: number): AsyncGenerator<string> {
  for (let at = 0; at < text.length; at += size) yield text.slice(at, at + size)
}

test('a fence goes, and nothing else, in whatever pieces the text comes', async () => {
  const content = fc.stringMatching(/^[[a-z"][a-z"`,\n ]{0,60}[\]a-z]$/).filter(text => !text.includes('\n```'))
  await fc.assert(
    fc.asyncProperty(
      content,
      fc.constantFrom('', 'csv', ' json'),
      fc.integer({ min: 1, max: 80 }),
      async (text, label, size) => {
        const read = async (whole: string) => (await Array.fromAsync(withoutFence(inPieces(whole, size)))).join('')
        expect(await read(` \n${text}`)).toBe(text)
        expect(await read(`\n\`\`\`${label}\r\n${text}\n\`\`\`\nand more`)).toBe(text)
        expect(await read(`\`\`\`${label}\n${text}`)).toBe(text)
        expect(await read(`\`\`${text}`)).toBe(`\`\`${text}`)
      },
    ),
  )
})

test('a line that begins like a fence and does not end is text, and not held', async () => {
  const pieces = await Array.fromAsync(withoutFence(inPieces('`'.repeat(1_000), 10)))
  expect(pieces.join('')).toHaveLength(1_000)
  expect(pieces.length).toBeGreaterThan(90)
})
