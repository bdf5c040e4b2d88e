import type { ConnectionOptions } from 'node:tls'
import pg from 'pg'
import { expect, onTestFinished, test, vi } from 'vitest'
import { tlsModeOf } from './tls.ts'
import { parseConnectionString, withEnvironment } from './url.ts'

const STRICTNESS = ['disable', 'try', 'no-verify', 'verify-ca', 'verify-full']
const MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'no-verify', 'misspelt', '']
const FILE = encodeURIComponent(import.meta.filename)
const PARAMETERS = {
  sslmode: MODES,
  ssl: ['true', '1', '0', 'no-verify'],
  uselibpqcompat: ['true'],
  sslrootcert: [FILE],
  sslcert: [FILE],
}

function modeInPg(url: string): string {
  const ssl = new pg.Client(url).ssl as ConnectionOptions | false
  if (!ssl) return 'disable'
  if (ssl.rejectUnauthorized === false) return 'no-verify'
  return ssl.checkServerIdentity ? 'verify-ca' : 'verify-full'
}

test.for(MODES)('no URL is verified less strictly than by pg, with PGSSLMODE=%s', variable => {
  vi.stubEnv('PGSSLMODE', variable)
    .spyOn(process, 'emitWarning')
    .mockImplementation(() => {})
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks())
  let urls = ['postgres://host/shop?']
  for (const [name, values] of Object.entries(PARAMETERS))
    urls = urls.flatMap(url => [url, ...values.map(value => `${url}&${name}=${value}`)])
  const weaker = urls.filter(url => {
    const given = parseConnectionString(url)
    const mode = tlsModeOf(given, withEnvironment(given), undefined)
    return mode !== 'verify-full' && STRICTNESS.indexOf(mode) < STRICTNESS.indexOf(modeInPg(url))
  })
  expect(weaker).toEqual([])
})

test.each<[given: object, environment: object, mode: string]>([
  [{ uselibpqcompat: 'true', sslmode: 'require' }, {}, 'no-verify'],
  [{ uselibpqcompat: 'true', sslmode: 'verify-ca', sslrootcert: 'ca.pem' }, {}, 'verify-ca'],
  [{ sslmode: 'no-verify' }, {}, 'no-verify'],
  [{ ssl: 'no-verify' }, {}, 'no-verify'],
  [{ ssl: 'false' }, {}, 'disable'],
  [{}, { sslmode: 'disable' }, 'disable'],
])('%j, with %j in the environment, asks for less: %s', (given, environment, mode) => {
  expect(tlsModeOf(given, { ...environment, ...given }, undefined)).toBe(mode)
})
