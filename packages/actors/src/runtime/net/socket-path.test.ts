import os from 'node:os'
import { syncBuiltinESMExports } from 'node:module'
import { basename, dirname } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { MAX_SOCKET_PATH_BYTES, profileFolder, socketsOf } from './socket-path.ts'

const isWindows = process.platform === 'win32'

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

test.skipIf(isWindows)(
  'processes of one user find each other, from a login and from none; also those that look in the folder of a login alone',
  () => {
    vi.stubEnv('XDG_RUNTIME_DIR', undefined)
    const [service, ...none] = socketsOf('main', 'a')
    expect(none).toEqual([])
    vi.stubEnv('XDG_RUNTIME_DIR', '/run/user/1000')
    expect(socketsOf('main', 'a')).toEqual([service, 'unix:/run/user/1000/troupe/main/a.sock'])
  },
)

test.skipIf(isWindows)('where nothing can be written but the folder of the login, it is that', () => {
  vi.stubEnv('XDG_RUNTIME_DIR', '/run/app')
  vi.stubEnv('TMPDIR', '/nonexistent')
  expect(socketsOf('main', 'a')).toEqual(['unix:/run/app/troupe/main/a.sock'])
})

// As in a container that runs as a number without an entry in /etc/passwd
test.skipIf(isWindows)('a user without a name has a folder, too', () => {
  vi.stubEnv('XDG_RUNTIME_DIR', undefined)
  vi.spyOn(os, 'userInfo').mockImplementation(() => {
    throw new Error('ENOENT: no such file or directory, uv_os_get_passwd')
  })
  syncBuiltinESMExports()
  expect(socketsOf('main', 'a')).toEqual([expect.stringContaining(`/troupe-${process.getuid!()}/troupe/main/a.sock`)])
})

/** As long as the folder for temporary files on macOS. */
const MAC_TMPDIR = '/'.padEnd(48, 'm')

/** The default path of a node, without XDG_RUNTIME_DIR. */
function pathIn(temporary: string, username: string, cluster: string, name: string): string {
  vi.stubEnv('XDG_RUNTIME_DIR', undefined).stubEnv('TMPDIR', temporary)
  vi.spyOn(os, 'userInfo').mockReturnValue({ username } as never)
  syncBuiltinESMExports()
  return socketsOf(cluster, name)[0]!.slice('unix:'.length)
}
/** The limits that the option `listen` documents, which are those of earlier releases. */
const isValid = (path: string): boolean =>
  Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES - 4 && Buffer.byteLength(dirname(path)) <= MAX_SOCKET_PATH_BYTES - 12

test.skipIf(isWindows)(
  'any names give a valid path of their own, and the one that earlier releases look at if that is valid',
  () => {
    const paths: string[] = []
    for (const temporary of ['/tmp', MAC_TMPDIR, `/${'t'.repeat(80)}`, `/${'t'.repeat(200)}`])
      for (const user of ['kim', 'jürgen.müller@corp.example', 'u'.repeat(255)])
        for (let length = 1; length <= 64; length++)
          for (const [cluster, name] of [
            ['c'.repeat(length), 'a'],
            ['shop', 'n'.repeat(length)],
          ] as const) {
            const readable = `${temporary}/troupe-${user}/troupe/${cluster}/${name}.sock`
            const path = pathIn(temporary, user, cluster, name)
            expect(isValid(path), path).toBe(true)
            expect(path === readable, readable).toBe(isValid(readable))
            paths.push(path)
          }
    expect(new Set(paths).size).toBe(paths.length)
  },
)

test.skipIf(isWindows)(
  'a hashed path is in a folder of the user, within the folder for temporary files if that has room',
  () => {
    const name = 'n'.repeat(64)
    const own = `troupe-${process.getuid!()}`
    expect(dirname(pathIn(MAC_TMPDIR, 'kim', 'shop', name))).toBe(`${MAC_TMPDIR}/${own}`)
    expect(dirname(pathIn(`/${'t'.repeat(80)}`, 'kim', 'shop', name))).toBe(`/tmp/${own}`)
  },
)

test.skipIf(isWindows)('long names fit in the folder of a login, too', () => {
  vi.stubEnv('XDG_RUNTIME_DIR', '/run/user/1000')
  const path = socketsOf('c'.repeat(64), 'n'.repeat(64)).at(-1)!.slice('unix:'.length)
  expect(path).toMatch(/^\/run\/user\/1000\//)
  expect(isValid(path)).toBe(true)
})

test('on Windows each node has a file in the profile, whose name has no capitals and nothing reserved', () => {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  const paths = ['a', 'A', 'con', 'a.'].flatMap(name => socketsOf('shop', name)).map(one => one.slice('unix:'.length))
  expect(new Set(paths).size).toBe(4)
  for (const path of paths) {
    expect(dirname(path)).toBe(profileFolder())
    expect(basename(path)).toMatch(/^[\da-f]+\.sock$/)
  }
})
