import fc from 'fast-check'
import { expect, test } from 'vitest'
import { hrefOf, routeOf } from './location.ts'

const unit = fc.oneof(
  fc.constantFrom(...'/?&=#% +u.\n'.split(''), '%u0041', '\ud800', '\udc00', '\u202e', '😀'),
  fc.string({ unit: 'binary', maxLength: 1 }),
)

test('every name and filter survives the trip through a URL', () => {
  fc.assert(
    fc.property(fc.array(fc.string({ unit })), fc.string({ unit }), (names, search) => {
      const { hash } = new URL(hrefOf(['keys', ...names], { search }), 'http://localhost/')
      expect(routeOf(hash)).toEqual({ path: ['keys', ...names], query: { search } })
    }),
  )
})

test('an address that was cut or mistyped still gives a route', () => {
  expect(routeOf('#/actors/%E2%80?by')).toEqual({ path: ['actors', '%E2%80'], query: {} })
  expect(routeOf('#nodes')).toEqual({ path: [], query: {} })
})
