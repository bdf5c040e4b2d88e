import { describe, expect, test } from 'vitest'
import { positionsIn, separatorOf } from './layout.ts'

const names = ['date', 'delay', 'distance', 'origin', 'destination']

describe('the separator', () => {
  test.for([',', ';', '\t', '|'] as const)('%j, whatever stands above the header', separator => {
    const header = names.join(separator)
    for (const above of ['', 'Flights; of 2001, by day\n\n', 'a,b;c|d\te\r\n', `sep=${separator}\n`])
      expect(separatorOf(`${above}${header}\n1,2;3|4\t5\n`)).toBe(separator)
    expect(separatorOf(header.toUpperCase().replace('DELAY', '"Delay "'))).toBe(separator)
  })

  test('is none where no line names all columns: the first that the best one lacks is told', () => {
    const lacks = (text: string) =>
      expect(() => separatorOf(text)).toThrow(expect.objectContaining({ row: 'header', message: 'missing' }))
    lacks('')
    lacks(names.slice(0, 4).join(';'))
    lacks('date delay distance origin destination')
  })
})

test('columns have their places in any order and letter case', () => {
  const places = { date: 4, delay: 3, distance: 2, origin: 1, destination: 0 }
  expect(positionsIn(['Destination', ' ORIGIN', 'distance', 'delay', 'date', 'note'])).toEqual(places)
  expect(positionsIn(['Destination', 'Origin', 'Distance (mi)', 'Delay [min]', 'Date'])).toEqual(places)
  expect(positionsIn(['Destination', 'Origin', 'Distance (km)', 'Delay (h)', 'Date'])).toBeUndefined()
  expect(positionsIn(['Flights', '', '', '', ''])).toBeUndefined()
  expect(() => positionsIn([...names, 'Delay'])).toThrow(
    expect.objectContaining({ column: 'delay', message: 'named twice' }),
  )
})
