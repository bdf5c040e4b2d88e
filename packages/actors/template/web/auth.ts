import { createAuthClient } from 'better-auth/react'

export const auth = createAuthClient({ basePath: '/auth', fetchOptions: { timeout: 10_000 } })
