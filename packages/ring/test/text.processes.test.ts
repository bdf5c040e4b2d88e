// Text that merges: changed at random on copies that hear of each other late, twice or not at all; by editors that have
// documents of their own; and where Yjs is not installed.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { counter, mergeable, plain, text } from '@troupe/ring/mergeable'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { applyUpdate, Doc, encodeStateAsUpdate, encodeStateVector } from 'yjs'
import {
  fullStateOf,
  changesOf,
  fill,
  packState,
  type DeltaWire,
  mergeInto,
  unpackState,
  attachWriter,
} from '../src/mergeable/mergeable.ts'

const make = () => mergeable({ body: text() })
type State = ReturnType<typeof make>
function written<S extends object>(state: S, id: string): S {
  let last = 0
  attachWriter(state, { id, next: () => ++last, now: () => 0, seen: new Map(), over: new Map() })
  return state
}
const N = 3
/** Each insertion is a letter that comes once. */
class World {
  readonly states = Array.from({ length: N }, (_, n) => written(make(), `w${n}`))
  readonly parts: DeltaWire[] = []
  readonly gone = new Set<string>()
  letters = 0
  change(n: number, at: number, isNew: boolean): void {
    const { body } = this.states[n]!
    const { length } = body.value
    if (isNew) body.insert(at % (length + 1), String.fromCharCode(0x4e00 + this.letters++))
    else if (length > 0) {
      this.gone.add(body.value[at % length]!)
      body.delete(at % length, 1)
    }
    const part = changesOf(this.states[n]!)
    if (part !== undefined) this.parts.push(structuredClone(part))
  }
  tell(n: number, part: DeltaWire): void {
    mergeInto(this.states[n]!, structuredClone(part))
  }
}
const command = fc.record({
  n: fc.nat(N - 1),
  does: fc.constantFrom('insert', 'insert', 'delete', 'hear', 'hear', 'ask'),
  at: fc.nat(99),
})
const RUNS = Number(process.env['SEEDS'] ?? 60)

test('whatever comes late, twice or not at all: in the end all show the same, and all that nobody has deleted', () => {
  const runs = fc.property(fc.array(command, { minLength: 5, maxLength: 40 }), commands => {
    const world = new World()
    for (const { n, does, at } of commands) {
      if (does === 'ask') world.tell(n, fullStateOf(world.states[at % N]!))
      else if (does !== 'hear') world.change(n, at, does === 'insert')
      else if (world.parts.length > 0) world.tell(n, world.parts[at % world.parts.length]!)
    }
    for (const _round of [1, 2])
      for (let n = 0; n < N; n++) for (const state of world.states) world.tell(n, fullStateOf(state))
    const shown = world.states.map(({ body }) => body.value)
    expect(new Set(shown).size).toBe(1)
    const left = Array.from({ length: world.letters }, (_, n) => String.fromCharCode(0x4e00 + n))
    expect(Array.from(shown[0]!).toSorted()).toEqual(left.filter(letter => !world.gone.has(letter)))
  })
  fc.assert(runs, { numRuns: RUNS })
})

test('a new text changes only what is different, and cuts no letter in half', () => {
  const any = fc.array(fc.constantFrom('a', 'b', '😀', '😁', '𐀀'), { maxLength: 6 }).map(all => all.join(''))
  const runs = fc.property(any, any, (before, after) => {
    const state = make()
    state.body.value = before
    state.body.value = after
    expect(state.body.value).toBe(after)
  })
  fc.assert(runs, { numRuns: 100 })

  const [a, b] = [written(make(), 'a'), written(make(), 'b')]
  a.body.value = 'the cat sat on the mat'
  mergeInto(b, structuredClone(fullStateOf(a)))
  a.body.value = 'the black cat sat on the mat'
  fill(b, { body: 'the cat sat on the rug' })
  mergeInto(a, structuredClone(changesOf(b)!))
  expect(plain(a)).toEqual({ body: 'the black cat sat on the rug' })
  expect(() => a.body.insert(99, 'x')).toThrow('there is no place 99 in a text of 28 characters')
  expect(() => a.body.delete(0, 99)).toThrow(RangeError)
})

test('editors with documents of their own send what they change, and get what they lack', () => {
  const { body } = written(make(), 'a')
  const [one, other] = [new Doc(), new Doc()]
  body.insert(0, 'Dear all')
  for (const editor of [one, other]) applyUpdate(editor, body.since())
  one.getText().insert(8, ', hello')
  other.getText().delete(0, 4)
  other.getText().insert(0, 'To')
  for (const editor of [one, other]) body.apply(encodeStateAsUpdate(editor))
  for (const editor of [one, other]) applyUpdate(editor, body.since(encodeStateVector(editor)))
  expect([body.value, one.getText().toJSON(), other.getText().toJSON()]).toEqual(
    Array.from({ length: 3 }, () => 'To all, hello'),
  )
})

test('what an editor has sent reaches all copies, also if an earlier part of it comes later, to another copy', () => {
  const [a, b] = [written(make(), 'a'), written(make(), 'b')]
  const editor = new Doc()
  const updates: Uint8Array[] = []
  editor.on('update', (update: Uint8Array) => updates.push(update))
  for (const words of ['one', 'two ']) editor.getText().insert(0, words)
  a.body.apply(updates[1]!)
  mergeInto(b, structuredClone(changesOf(a)!))
  b.body.apply(updates[0]!)
  mergeInto(a, structuredClone(changesOf(b)!))
  expect([plain(a), plain(b)]).toEqual([{ body: 'two one' }, { body: 'two one' }])
})

test('positions count the characters of the value, and the embeds of an editor stay', () => {
  const piece = fc.constantFrom<string | object>('a', 'bc', '😀', { image: 'logo.png' })
  const words = fc.array(fc.constantFrom('a', 'x', '😀'), { maxLength: 6 }).map(all => all.join(''))
  const runs = fc.property(fc.array(piece, { maxLength: 8 }), words, fc.nat(), (pieces, next, place) => {
    const editor = new Doc()
    editor.getText().applyDelta(pieces.map(insert => ({ insert })))
    const { body } = written(make(), 'a')
    body.apply(encodeStateAsUpdate(editor))
    const letters = Array.from(body.value)
    const at = letters.slice(0, place % (letters.length + 1)).join('').length
    const before = body.value
    body.insert(at, '!')
    expect(body.value).toBe(`${before.slice(0, at)}!${before.slice(at)}`)
    body.delete(0, at + 1)
    expect(body.value).toBe(before.slice(at))
    body.value = next
    expect(body.value).toBe(next)
    applyUpdate(editor, body.since())
    expect(editor.getText().length - next.length).toBe(pieces.filter(one => typeof one === 'object').length)
    body.clear()
    applyUpdate(editor, body.since())
    expect(editor.getText().length).toBe(0)
  })
  fc.assert(runs, { numRuns: 100 })
})

test('half of a surrogate pair is the same on all copies, and what is no string is refused', () => {
  const [a, b] = [written(make(), 'a'), written(make(), 'b')]
  a.body.value = 'tea🍵'.slice(0, 4)
  a.body.insert(0, '\udf75🍵🍵')
  a.body.delete(2, 2)
  mergeInto(b, structuredClone(changesOf(a)!))
  expect([a.body.value, b.body.value]).toEqual(['���tea�', '���tea�'])
  expect(() => a.body.insert(0, { image: 'x' } as never)).toThrow('a text takes a string, not object')
})

test('an update that is cut off changes nothing, and no damaged one keeps the text from being stored and sent', () => {
  const editor = new Doc()
  editor.clientID = 7
  editor.getText().insert(0, 'pay 100 now', { bold: true })
  editor.getText().insert(4, 'not ')
  editor.getText().delete(0, 2)
  const good = encodeStateAsUpdate(editor)
  for (const at of good.keys()) {
    const [a, b] = [written(make(), 'a'), written(make(), 'b')]
    a.body.value = 'Dear all'
    expect(() => a.body.apply(good.slice(0, at))).toThrow(Error)
    expect(a.body.value).toBe('Dear all')
    for (const byte of [0, 12])
      try {
        a.body.apply(good.with(at, byte))
      } catch {
        // refused
      }
    mergeInto(b, structuredClone(changesOf(a)!))
    mergeInto(b, structuredClone(fullStateOf(a)))
    expect(b.body.value).toContain('Dear all')
  }
})

test('it moves with its state, and goes through a copy of an older version that does not know it', () => {
  const [a, older, b] = [written(make(), 'a'), written(mergeable({ likes: counter() }), 'o'), written(make(), 'b')]
  a.body.insert(0, 'hello')
  mergeInto(older, structuredClone(changesOf(a)!))
  a.body.insert(5, ' you')
  mergeInto(older, structuredClone(changesOf(a)!))
  mergeInto(b, structuredClone(fullStateOf(older)))
  expect(plain(b)).toEqual({ body: 'hello you' })
  const moved = unpackState(structuredClone(packState(a))) as unknown as State
  moved.body.insert(0, 'oh, ')
  expect(plain(moved)).toEqual({ body: 'oh, hello you' })
})

test('without Yjs it says what to install, and everything else works', () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-text-'))
  try {
    for (const room of ['mergeable', 'hashing/hash'])
      cpSync(join(import.meta.dirname, `../src/${room}`), join(folder, room), { recursive: true })
    const program = `
      import { counter, mergeable, plain } from './mergeable/mergeable.ts'
      import { text } from './mergeable/text.ts'
      console.log(plain(mergeable({ likes: counter(1) })).likes)
      try { text() } catch (error) { console.log(error.message) }`
    const said = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: folder })
    expect(said.toString()).toBe("1\ntext() needs the package 'yjs', which is not installed: npm install yjs\n")
  } finally {
    rmSync(folder, { recursive: true })
  }
})
