// Logging in to a real NATS server with a password in its URL, and what a node reports when the server refuses it.
import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { hasNats, NatsServer } from '../fixtures/nats-server.ts'

const users = (password: string): string => `authorization { users: [{ user: shop, password: "${password}" }] }`

test.skipIf(!hasNats)('a password in the URL works, its later refusal is reported, and nothing prints it', async () => {
  const server = await NatsServer.start(users('made-up-word'))
  onTestFinished(() => server.close())
  const over = nats({ servers: server.url.replace('//', '//shop:made-up-word@') })
  const node = { name: 'a', over, expect: 1, within: 60_000 }
  const system = await createSystem({ threads: 0, node })
  onTestFinished(() => system.close())

  const { promise: warned, resolve: warn } = Promise.withResolvers<Error>()
  const listener = (warning: Error): void => void (warning.name === 'TroupeWarning' && warn(warning))
  process.on('warning', listener)
  onTestFinished(() => void process.off('warning', listener))
  await server.reload(users('another'))
  const warning = await warned
  expect(warning.message).toMatch(/^the NATS server refuses the credentials of node a \(Authorization Violation\)/)

  const error: unknown = await createSystem({ threads: 0, node: { ...node, name: 'b' } }).catch((why: unknown) => why)
  expect(String(error)).toContain(`the NATS server at ${server.url} does not take these credentials`)
  expect(inspect([system, node, warning, error], { depth: Infinity, showHidden: true })).not.toContain('made-up-word')
})
