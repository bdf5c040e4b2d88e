// Counts the words of all pages, without worker threads.
import { readLoad } from '../work.ts'
import { countWords, pageOf, scoreOf } from './work.ts'

const { count } = readLoad()
let sum = 0
for (let id = 0; id < count; id++) sum += scoreOf(countWords(pageOf(id)))
console.log(sum)
