import type { Span } from '@opentelemetry/api'
import { expect, test, vi } from 'vitest'
import { recordError } from './traced-turns.ts'

test.each([
  [Object.assign(new Error('gone'), { code: 'ENOENT' }), 'ENOENT'],
  [Object.assign(new RangeError('far'), { code: undefined }), 'RangeError'],
  [new DOMException('late', 'TimeoutError'), 'TimeoutError'],
  ['no error', 'string'],
])('a span has the same type for %s as the metric of faults', (error, type) => {
  const span = { setAttribute: vi.fn<Span['setAttribute']>(), recordException() {}, setStatus() {} }
  recordError(span as unknown as Span, error)
  expect(span.setAttribute).toHaveBeenCalledWith('error.type', type)
})
