// Takes the README's picture, docs/demo.png, of the running demo.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Browser } from 'playwright-core'
import { root } from '../run.ts'

/** Time for the first flights to land, so that the page has figures. */
const WARM_UP_MS = 6_000

async function findUrl(lines: AsyncIterable<string>): Promise<string> {
  for await (const line of lines) {
    const url = /http:\/\/[\w.]+:\d+/.exec(line)?.[0]
    if (url !== undefined) return url
  }
  throw new Error('the demo ended before it printed its address')
}

export async function takeDemoPictures(browser: Browser): Promise<void> {
  const args = [join(root, 'apps/demo/src/main.ts'), '--serve', '--port', '0', '--threads', '4']
  const demo = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 541 } })
    await page.goto(await findUrl(createInterface(demo.stdout)))
    await page.waitForTimeout(WARM_UP_MS)
    await page.screenshot({ path: join(root, 'docs/demo.png') })
    await page.close()
  } finally {
    demo.kill('SIGINT')
  }
}
