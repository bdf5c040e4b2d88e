// The code that each application has besides the guide's: prices that Node.js alone cannot load, a persistent actor with
// a reminder and a setting, and a workflow. It appends what happens to the journal that check.ts reads.
//
// An application adds `lib/settings.ts`, whose `settings()` lists what it reads in its framework's own way. The first is
// the variable of `.env` that check.ts edits. It also adds the route `/shop/ACTION`, which calls `act`.
import { edited, fileOfGuide } from './guide.ts'
import type { Files } from './project.ts'

const FS = `process.getBuiltinModule('node:fs')`
const record = (line: string): string => `${FS}.appendFileSync(process.env.JOURNAL!, ${line} + '\\n')`

const recordThread = (who: string): string =>
  record(`'${who} on ' + process.pid + ':' + process.getBuiltinModule('node:worker_threads').threadId`)

export const RECORD_THREAD: string = recordThread('handler')
/** A side effect of the server's start. Builds have no port. */
export const SEND_INVOICES = `if (process.env.PORT) ${record(`'invoices'`)}`
export const PRICE = 'export enum Price { Tea = 3 }\nexport type Item = string'

/** `imports` must declare `sum`. Only tools that compile to CommonJS, or bundle lodash, can import it by name. */
export const prices = (imports = `import lodash from 'lodash'\nconst { sum } = lodash`): Record<string, string> => ({
  'lib/price.ts': PRICE,
  'lib/prices.ts': `import { type Item, Price } from './price'
    ${imports}
    export function priceOf(_: Item): number {
      ${RECORD_THREAD}
      return sum([Price.Tea])
    }`,
})

export const ORDERS: Record<string, string> = {
  'actors/desk.ts': `import { behavior } from '@troupe/actors'
    import { remind } from '@troupe/actors/persistent'
    import { settings } from '../lib/settings'
    export const desk = behavior(import.meta, {
      name: 'desk',
      state: () => ({}),
      handlers: {
        settings: () => settings(),
        open: ctx => void remind(ctx, 'ring', { every: 1_000 }),
        ring: () => ${record(`'reminder'`)},
      },
    })`,
  'actors/order.ts': `import { setTimeout as sleep } from 'node:timers/promises'
    import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
    export const order = workflow(import.meta, {
      name: 'order',
      run: (ctx: WorkflowContext, price: number) =>
        ctx.step('charge', async () => {
          ${record(`'step started'`)}
          while (!${FS}.readFileSync(process.env.JOURNAL!, 'utf8').includes('SIGTERM')) await sleep(50)
          await sleep(1_500)
          ${record(`'step ended'`)}
          return 'paid ' + price
        }),
    })`,
  'shop.ts': `import type { System } from '@troupe/actors'
    import { persistent } from '@troupe/actors/persistent'
    import { sharded } from '@troupe/ring'
    import { desk } from './actors/desk'
    import { order } from './actors/order'
    import { settings } from './lib/settings'
    export const openShop = async (system: System) => {
      ${recordThread('system')}
      return { desks: await system.spawn(sharded(persistent(desk))), orders: await system.spawn(sharded(order)) }
    }
    export type Shop = Awaited<ReturnType<typeof openShop>>
    export async function act(action: string, actors: () => Promise<{ shop: Shop }>): Promise<object> {
      const route = await settings()
      const { desks, orders } = (await actors()).shop
      if (action === 'settings') return { route, handler: await desks.at('front').ask.settings() }
      if (action === 'result') return { result: await orders.at('17').ask.result() }
      await desks.at('front').ask.open()
      return { started: await orders.at('17').ask.start(40) }
    }`,
}

/** The guide's system, which also opens the shop. */
export const SYSTEM: string = `import { openShop } from './shop'
${edited(fileOfGuide('src/system.ts'), /^ +carts: .*/m, '$&\n  shop: await openShop(system),')}`

/** The optional peers that Troupe loads in ways that a tracer does not follow. */
export const PEERS = { yjs: '13.6.33', ws: '8.23.4', valibot: '1.6.0', '@valibot/to-json-schema': '1.8.1' }
export const USE_PEERS = `import { gateway } from '@troupe/actors/http'
  import { text } from '@troupe/ring/mergeable'
  const usePeers = () => text().value + typeof gateway`

export const settingsOf = (list: string, imports = ''): Files => ({
  'lib/settings.ts': `${imports}\nexport const settings = async (): Promise<unknown[]> => [${list}]`,
})

/** All but the settings and the routes. `alias` is the application's way to name the folder of these files. */
export const shop = (alias = '@/'): Record<string, string> => ({
  ...prices(),
  ...ORDERS,
  'system.ts': SYSTEM,
  'actors/cart.ts': fileOfGuide('src/actors/cart.ts').replace('@/', alias),
})

/** Gives the imports of the application's own files the extension that `module: 'nodenext'` asks for. */
export const withExtensions = (files: Files): Record<string, string> =>
  Object.fromEntries(
    Object.entries(files).map(([path, source]) => [
      path,
      (source as string).replaceAll(/(?<=from '\.[./]*[\w/]+)'/g, `.js'`),
    ]),
  )
