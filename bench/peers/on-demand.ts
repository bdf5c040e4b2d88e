// Peers that are too large for the workspace's installation. The first run that needs one installs it with npm.
//
// Invariants:
// - Versions are pinned, and each set of versions has its own folder. A folder exists only when it is complete.
// - No install script runs. That of Restate's server would report the installation.
// - A contender that this machine cannot run is left out, and a note says why. `--quick` installs nothing.

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Plan, QUICK } from '../harness/measure.ts'
import type { Prepared, Work } from '../harness/runner.ts'

/** The package with the server's binary, which `@restatedev/restate-server` only wraps. */
export const RESTATE_SERVER = `@restatedev/restate-server-${process.platform}-${process.arch}`

const PACKAGES = {
  DBOS: { '@dbos-inc/dbos-sdk': '5.3.0' },
  'pg-boss': { 'pg-boss': '12.40.0' },
  Restate: { '@restatedev/restate-sdk': '1.17.2', [RESTATE_SERVER]: '1.8.1' },
  'Socket.IO': { 'socket.io': '4.8.4', 'socket.io-client': '4.8.4' },
  Redlock: { redlock: '5.0.0-beta.2', ioredis: '5.11.1' },
  Moleculer: { moleculer: '0.15.2', nats: '2.29.3' },
  multithreading: { multithreading: '0.3.52' },
}
export type LargePeer = keyof typeof PACKAGES
export const isLargePeer = (name: string): name is LargePeer => Object.hasOwn(PACKAGES, name)

const CACHE = join(import.meta.dirname, '../../node_modules/.cache/bench-peers')
const INSTALL_TIMEOUT_MS = 300_000

export const folderOf = (peer: LargePeer): string => join(CACHE, [peer, ...Object.values(PACKAGES[peer])].join('-'))
export const isInstalled = (peer: LargePeer): boolean => existsSync(folderOf(peer))

/** Installs the peer unless it is there. Rejects with npm's first line of error. */
async function install(peer: LargePeer): Promise<void> {
  if (isInstalled(peer)) return
  mkdirSync(CACHE, { recursive: true })
  const folder = mkdtempSync(join(CACHE, 'installing-'))
  try {
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, dependencies: PACKAGES[peer] }))
    const args = ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
    await promisify(execFile)('npm', args, { cwd: folder, timeout: INSTALL_TIMEOUT_MS })
    // another run may have finished first
    if (!isInstalled(peer)) renameSync(folder, folderOf(peer))
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string }
    throw new Error((stderr || message).split('\n')[0], { cause: error })
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Returns why a contender's packages are missing, or undefined once they are installed. */
async function tryInstall(name: string, plan: Plan): Promise<string | undefined> {
  if (!isLargePeer(name) || isInstalled(name)) return undefined
  if (plan === QUICK) return 'only a run without --quick installs it'
  return await install(name).then(
    () => undefined,
    (error: Error) => `npm could not install it (${error.message})`,
  )
}

/** Installs the contenders, and removes those that cannot run. `obstacle` gives any other reason why one cannot. */
export async function runnableWorks(
  works: readonly Work[],
  plan: Plan,
  obstacle: (contender: string) => string | undefined,
): Promise<Pick<Prepared, 'works' | 'notes'>> {
  const missing = new Map<string, string>()
  for (const name of new Set(works.flatMap(work => work.contenders))) {
    const why = obstacle(name) ?? (await tryInstall(name, plan))
    if (why !== undefined) missing.set(name, why)
  }
  return {
    works: works.map(work => ({ ...work, contenders: work.contenders.filter(name => !missing.has(name)) })),
    notes: Array.from(missing, ([name, why]) => `${name} is left out: ${why}`),
  }
}

/** A `require` that finds the packages of an installed peer. */
export const requireOf = (peer: LargePeer): NodeJS.Require => createRequire(join(folderOf(peer), 'package.json'))
