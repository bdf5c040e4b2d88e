// The default addresses of a node on this machine. All processes of one user compute the same addresses.
//
// Invariants:
// - Each path lies in a folder of that user. unix.ts creates the folder and keeps other users out.
// - Any user, cluster and node names yield a path that the operating system accepts.
// - A readable path is used whenever it fits, so that nodes of different releases find each other.
import { accessSync, constants } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { dirname, join, resolve } from 'node:path'

/** The capacity of a sockaddr's path, without the terminating zero. */
export const MAX_SOCKET_PATH_BYTES = process.platform === 'linux' ? 107 : 103
/** The suffix of the guard socket, which serves as a lock while a dead socket is replaced. */
export const GUARD_SUFFIX = '.new'
/** The number of hex digits (96 bits) in the hash that replaces a long name. */
const DIGEST_LENGTH = 24

/** Returns the temporary paths that a listener binds while it creates `path`. Each must also fit a socket address. */
export function pathsBoundFor(path: string): string[] {
  return [join(dirname(path), '.12345678', 's'), path + GUARD_SUFFIX]
}
export function fitsSocket(path: string): boolean {
  return Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES
}

/**
 * Returns a node's default socket addresses. The temporary folder comes first, because it is the same for a shell, a
 * service and cron. XDG_RUNTIME_DIR exists only in a login. It is used as well, because nodes may look for each other
 * there, and it works when nothing else is writable.
 */
export function socketsOf(cluster: string, name: string): string[] {
  // Hash the names, because Windows ignores case in file names, and reserves some, such as `con`.
  if (process.platform === 'win32') return [`unix:${join(profileFolder(), `${digest(`${cluster}/${name}`)}.sock`)}`]
  const login = process.env['XDG_RUNTIME_DIR']
  const file = join('troupe', cluster, `${name}.sock`)
  const paths = [
    ...(login === undefined || isWritable(tmpdir()) ? [fitPath(tmpdir(), join(`troupe-${userName()}`, file))] : []),
    ...(login === undefined ? [] : [fitPath(login, file)]),
  ]
  return paths.map(path => `unix:${path}`)
}

/**
 * Returns Troupe's folder in a Windows user's profile, which other users cannot read. TEMP is unsuitable: it differs
 * between a user's logins, and for a service it is open to all users.
 */
export function profileFolder(): string {
  return join(userInfo().homedir, 'AppData', 'Local', 'troupe')
}

/**
 * Returns `folder/file` if that fits a socket address. Otherwise returns a hashed name in `folder`, or else in /tmp.
 */
function fitPath(folder: string, file: string): string {
  const canListen = (path: string): boolean => pathsBoundFor(resolve(path)).every(fitsSocket)
  const readable = join(folder, file)
  if (canListen(readable)) return readable
  const hashed = join(`troupe-${process.getuid?.()}`, `${digest(resolve(readable))}.sock`)
  return join(canListen(join(folder, hashed)) ? folder : '/tmp', hashed)
}

function digest(text: string): string {
  // Load `node:crypto` on demand, so that it does not slow every program's start.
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

/** Returns the user's name, or the uid if the user has no name, as in some containers. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return String(process.getuid?.())
  }
}
