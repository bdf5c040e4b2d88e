// NATS servers, systems and folders that end with the test that has asked for them.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { createSystem, type Ref, type System } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { expect, onTestFinished } from 'vitest'
import { JETSTREAM, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import type { archive } from './actors.ts'

/** The stream of the notes of the cluster `shop`. */
export const STREAM = 'troupe+shop+noted'
export const SUBJECTS = ['troupe.shop.e.noted.>']
export const PATIENT = { timeout: 60_000 }

export async function startServer(config = JETSTREAM): Promise<NatsServer> {
  const server = await NatsServer.start(config)
  onTestFinished(() => server.close())
  return server
}
export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-events-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}
export async function adminOf({ url }: NatsServer): Promise<JetStreamManager> {
  const nc = await connect({ servers: url })
  onTestFinished(() => nc.close())
  return await jetstreamManager(nc)
}

interface NodeOptions {
  readonly name?: string
  readonly cluster?: string
  readonly dataDir?: string
}
export async function startNode(
  { url }: { readonly url: string },
  { name = 'a', cluster = 'shop', dataDir }: NodeOptions = {},
): Promise<{ system: System; log: string[] }> {
  const node = { name, cluster, over: nats({ servers: url }), expect: 1, within: 60_000 }
  const system = await createSystem({
    threads: 0,
    askDeadline: 60_000,
    node,
    ...(dataDir !== undefined && { dataDir }),
  })
  onTestFinished(() => system.close())
  const log: string[] = []
  system.on('log', ({ text }) => log.push(text)).on('fault', () => {})
  return { system, log }
}

export async function expectNotes(reader: Ref<typeof archive>, notes: readonly string[]): Promise<void> {
  await expect.poll(() => reader.ask.notes(), PATIENT).toEqual(notes)
}
export async function expectLine(log: readonly string[], pattern: RegExp): Promise<void> {
  await expect.poll(() => log, PATIENT).toContainEqual(expect.stringMatching(pattern))
}
