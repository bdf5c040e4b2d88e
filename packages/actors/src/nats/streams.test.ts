import { expect, test } from 'vitest'
import { limitsLeafMessages } from './streams.ts'

test('servers limit the messages of leaf nodes from 2.11.16 and 2.12.7 on', () => {
  const versions = ['2.9.10', '2.10.29', '2.11.15', '2.11.16', '2.12.6', '2.12.7-RC.1', '2.14.0', '3.0.0']
  expect(versions.filter(limitsLeafMessages)).toEqual(['2.11.16', '2.12.7-RC.1', '2.14.0', '3.0.0'])
})
