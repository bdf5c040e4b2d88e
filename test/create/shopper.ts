// What a user does in the page of a created project.
import type { Browser, Page } from 'playwright-core'
import { expect } from 'vitest'

export const PATIENTLY = { timeout: 120_000, interval: 200 }
export const PASSWORD = 'correct horse battery'

export const statusOf = async (url: string, init?: RequestInit): Promise<number> => (await fetch(url, init)).status

export async function expectReady(url: string): Promise<void> {
  await expect.poll(() => statusOf(`${url}/api/health.ready`), PATIENTLY).toBe(200)
}

/** Opens the page in a browser profile of its own, which accepts a self-signed certificate. */
export async function openShop(browser: Browser, url: string): Promise<Page> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true })
  context.setDefaultTimeout(PATIENTLY.timeout)
  const page = await context.newPage()
  await page.goto(url)
  return page
}

export async function signUp(browser: Browser, url: string, email: string): Promise<Page> {
  const page = await openShop(browser, url)
  await submit(page, 'Sign up', email, PASSWORD)
  await expectText(page, 'Nothing here yet')
  return page
}

export async function submit(page: Page, button: string, email: string, password: string): Promise<void> {
  await page.getByLabel('Email').fill(email)
  await page.getByLabel('Password').fill(password)
  await press(page, button)
}

export const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name }).click()

export async function expectText(page: Page, text: string | RegExp): Promise<void> {
  await expect.poll(() => page.innerText('body'), PATIENTLY).toMatch(text)
}

/** Adds a product to an empty cart, and waits until live data shows it. */
export async function add(page: Page, product: string): Promise<void> {
  await press(page, `Add ${product}`)
  await expectText(page, `1 × ${product}`)
}
