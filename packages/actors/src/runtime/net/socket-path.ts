// The default addresses of a node on this machine. All processes of one user compute the same ones.
//
// Invariants: each path lies in a folder of that user; unix.ts creates it, and keeps other users out. Any names of
// user, cluster and node give a path that the system accepts. A readable path is used wherever it fits, because nodes
// of earlier releases look only there.
import { accessSync, constants } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { dirname, join, resolve } from 'node:path'

/** The room in a sockaddr, without the zero at its end. */
export const MAX_SOCKET_PATH_BYTES = process.platform === 'linux' ? 107 : 103
/** Added to the path of a socket, this names the guard under which a dead socket is replaced. */
export const GUARD_SUFFIX = '.new'
/** Hex digits of a hash that stands for a long name: 96 bits. */
const DIGEST_LENGTH = 24

/** The paths that a listener binds on the way to `path`. Each of them must fit, too. */
export function pathsBoundFor(path: string): string[] {
  return [join(dirname(path), '.12345678', 's'), path + GUARD_SUFFIX]
}
export function fitsSocket(path: string): boolean {
  return Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES
}

/**
 * The folder for temporary files is the same for a shell, a service and cron; XDG_RUNTIME_DIR is there in a login
 * alone. Earlier releases look for each other there all the same, and it does where nothing else can be written.
 */
export function socketsOf(cluster: string, name: string): string[] {
  // Windows ignores case in file names, and reserves some, such as `con`
  if (process.platform === 'win32') return [`unix:${join(profileFolder(), `${digest(`${cluster}/${name}`)}.sock`)}`]
  const login = process.env['XDG_RUNTIME_DIR']
  const file = join('troupe', cluster, `${name}.sock`)
  const paths = [
    ...(login === undefined || isWritable(tmpdir()) ? [fitted(tmpdir(), join(`troupe-${userName()}`, file))] : []),
    ...(login === undefined ? [] : [fitted(login, file)]),
  ]
  return paths.map(path => `unix:${path}`)
}

/**
 * Troupe's folder in the profile of a Windows user, which other users cannot read. The environment has no say in it:
 * TEMP differs between a user's logins, and is open to all users for a service.
 */
export function profileFolder(): string {
  return join(userInfo().homedir, 'AppData', 'Local', 'troupe')
}

/** `folder/file` if a socket can have that path. Otherwise its hash: in `folder`, or in /tmp if that is too long, too. */
function fitted(folder: string, file: string): string {
  const canListen = (path: string): boolean => pathsBoundFor(resolve(path)).every(fitsSocket)
  const readable = join(folder, file)
  if (canListen(readable)) return readable
  const hashed = join(`troupe-${process.getuid?.()}`, `${digest(resolve(readable))}.sock`)
  return join(canListen(join(folder, hashed)) ? folder : '/tmp', hashed)
}

function digest(text: string): string {
  // loaded on demand, because each program loads this file when it starts
  return process.getBuiltinModule('node:crypto').hash('sha256', text).slice(0, DIGEST_LENGTH)
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** In a container a user may have a number alone, and `userInfo` then throws. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return String(process.getuid?.())
  }
}
