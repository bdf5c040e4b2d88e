// Threads that start after the program has changed its working directory.
import { expect, test } from 'vitest'
import { defining, project, runIn } from '../loading/project.ts'

test('after process.chdir, new threads load relative preloads, and then see the new folder', async () => {
  const cwd = project({
    'first.cjs': `globalThis.loaded = ['require']`,
    'second.js': `loaded.push('import')`,
    'other/empty': '',
    'main.js': `TROUPE
      const describe = () => [...loaded, process.cwd(), JSON.stringify(process.env).includes('-preload')].join()
      export const job = offload(import.meta, 'job', describe)
      ${defining('cart', 'describe()')}
      const system = await createSystem({ blockedAfter: 0 })
      process.chdir('other')
      console.log(describe(), await system.run(job), await (await system.spawn(cart)).ask.get())
      await system.close()`,
  })
  const flags = ['--max-old-space-size=999', '-r', './first.cjs', '--import=./second.js']
  const { stdout } = await runIn(cwd, ...flags, 'main.js')
  expect(stdout.split(' ')).toEqual([1, 2, 3].map(() => 'require,import,other,false'))
})
