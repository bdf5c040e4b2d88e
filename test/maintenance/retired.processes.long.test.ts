// A release drops a replicated behavior. Its group blocks nothing, is named in the operator's messages, and can be deleted.
import { execFile } from 'node:child_process'
import { readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Command } from '../fixtures/retired-node.ts'
import { ProcessCluster, TestProcess } from '../harness/processes.ts'
import { root } from '../harness/run.ts'

const MB = 2 ** 20
const patient = { timeout: 60_000, interval: 500 }

test(
  'a group that no node imports blocks no other, and delete-replicated frees its space',
  { timeout: 300_000 },
  async () => {
    const nodes = new ProcessCluster()
    onTestFinished(() => nodes.end())
    const urls = new Map<string, string>()
    const start = async (name: string, hasSurvey = false): Promise<void> => {
      const node = {
        name,
        listen: nodes.address(name),
        join: ['a', 'b', 'c'].map(nodes.address),
        expect: 2,
        within: 60_000,
      }
      const args = [{ threads: 0, dataDir: nodes.dataDir(name), node }, hasSurvey]
      urls.set(name, await nodes.set(name, new TestProcess(join(root, 'test/fixtures/retired-node.ts'), args)).next())
    }
    const ask = (name: string, command: Command, ...args: number[]): Promise<unknown> =>
      nodes.get(name).ask([command, ...args])
    const stop = async (name: string): Promise<void> => {
      await ask(name, 'leave')
      await nodes.kill(name)
    }
    const troupe = (line: string): Promise<string> =>
      new Promise(resolve => {
        const args = [join(root, 'packages/actors/dist/troupe.js'), ...line.split(' '), '--url', urls.get('a')!]
        execFile(process.execPath, args, (error, stdout, stderr) =>
          resolve(`${error?.code ?? 0}: ${stdout}${stderr}`.replaceAll(/\s+/g, ' ')),
        )
      })
    const logBytes = (name: string): number => {
      const folder = join(nodes.dataDir(name), 'replicas')
      const logs = readdirSync(folder).filter(file => !file.includes('reserve'))
      return logs.reduce((sum, file) => sum + (statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0), 0)
    }

    await Promise.all(['a', 'b', 'c'].map(name => start(name, true)))
    await ask('a', 'order')
    await ask('a', 'fillSurveys', 10, MB / 2)
    await Promise.all(['a', 'b', 'c'].map(stop))
    await Promise.all(['a', 'b', 'c'].map(name => start(name)))
    await expect
      .poll(() => troupe('problems'), patient)
      .toMatch(/No node imports 'survey'.*delete-replicated shop\/surveys`/)

    await start('d')
    expect(await troupe('decommission b --yes')).toMatch(/^0: Node b is decommissioned: 1 replica has moved/)
    await stop('b')
    rmSync(nodes.dataDir('b'), { recursive: true })
    await start('e')
    expect(await troupe('can-stop c --wait 30')).toMatch(/^0: /)
    expect(await troupe('decommission c --yes')).toMatch(/^1: .*no node imports the behavior 'survey'.*'shop\/surveys'/)

    await stop('c')
    expect(Math.min(logBytes('a'), logBytes('c'))).toBeGreaterThan(5 * MB)
    expect(await troupe('delete-replicated shop/surveys')).toMatch(/^2: .*--yes/)
    expect(await troupe('delete-replicated shop/survey --yes')).toMatch(/^1: .*the name is wrong/)
    expect(await troupe('delete-replicated shop/surveys --yes')).toMatch(
      /^0: The group shop\/surveys is deleted, with 10 keys/,
    )
    await start('c')
    await expect.poll(() => Math.max(logBytes('a'), logBytes('c')), patient).toBeLessThan(2 * MB)
    await expect.poll(() => troupe('problems'), patient).toMatch(/^0: No problems/)
    expect(await ask('c', 'order')).toBe(2)
  },
)
