// A real system for tests that are not about deadlines. On a busy machine, a thread's start can outlast the default one.
import { createSystem } from '@troupe/actors'

export const createTestSystem: typeof createSystem = options => createSystem({ askDeadline: 60_000, ...options })
