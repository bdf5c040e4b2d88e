import { describe } from 'vitest'
import { FaultyStore } from '../../src/store/faulty.ts'
import { MemoryStore } from '../../src/store/memory.ts'
import { storeContract } from './contract.ts'
import { fencingContract } from './fencing.ts'
import { indexContract } from './indexes.ts'
import { jointCommitContract } from './joint-commits.ts'
import { processContract } from './processes.ts'

describe('the store in memory', () => {
  const store = new FaultyStore(new MemoryStore(), () => {})
  storeContract(() => store)
  jointCommitContract(() => store)
  fencingContract(() => store)
  processContract(() => store)
  indexContract(() => store)
})
