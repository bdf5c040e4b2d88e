import { ROOT_CONTEXT, type SpanContext, trace as traceApi } from '@opentelemetry/api'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import * as frame from '../core/frames/frame.ts'
import { fromRequest } from './propagation.ts'
import { readTrace, writeTrace } from './trace-context.ts'

const fromTraceparent = (value: string): SpanContext | undefined =>
  traceApi.getSpanContext(fromRequest(ROOT_CONTEXT, name => (name === 'traceparent' ? value : undefined)))

const hex = (digits: number) =>
  fc.string({ unit: fc.constantFrom(...'0123456789abcdef'.split('')), minLength: digits, maxLength: digits })
const id = (digits: number) => hex(digits).filter(text => /[^0]/.test(text))

test('what is written into a frame is read from it, whatever stands before', () => {
  const flags = fc.subarray([frame.ROUTED, frame.SENDER, frame.DEADLINE, frame.CHAIN])
  fc.assert(
    fc.property(id(32), id(16), fc.nat(255), flags, fc.nat(3), (traceId, spanId, traceFlags, sections, base) => {
      const words = new Int32Array(40)
      let at = base + frame.HEADER_WORDS
      if (sections.includes(frame.ROUTED)) at += 2
      if (sections.includes(frame.SENDER)) at += 3
      if (sections.includes(frame.DEADLINE)) at += 1
      if (sections.includes(frame.CHAIN)) {
        words[at] = 2
        at += 11
      }
      const all = sections.reduce((sum, flag) => sum | flag, frame.TRACE)
      words[base + 1] = frame.headWord(0, frame.ASK, 3, all, 1, 0)
      writeTrace(words, at, { traceId, spanId, traceFlags })
      expect(readTrace(words, base)).toEqual({ traceId, spanId, traceFlags, isRemote: true })
      words[base + 1] = frame.headWord(0, frame.ASK, 3, all & ~frame.TRACE, 1, 0)
      expect(readTrace(words, base)).toBeUndefined()
    }),
  )
})

const [trace, span] = ['4bf92f3577b34da6a3ce929d0e0e4736', '00f067aa0ba902b7']

test('a traceparent header is read as the standard says', () => {
  const known = { traceId: trace, spanId: span, traceFlags: 1, isRemote: true }
  expect(fromTraceparent(`00-${trace}-${span}-01`)).toEqual(known)
  expect(fromTraceparent(` 00-${trace}-${span}-00 `)).toEqual({ ...known, traceFlags: 0 })
  expect(fromTraceparent(`cc-${trace}-${span}-01-what-comes-later`)).toEqual(known)
})

test.each([
  '',
  'no',
  `00-${trace}-${span}`,
  `00-${trace}-${span}-01-more`,
  `ff-${trace}-${span}-01`,
  `00-${trace.toUpperCase()}-${span}-01`,
  `00-${'0'.repeat(32)}-${span}-01`,
  `00-${trace}-${'0'.repeat(16)}-01`,
  `00-${trace}-${span}-1`,
])('%j is none', header => expect(fromTraceparent(header)).toBeUndefined())
