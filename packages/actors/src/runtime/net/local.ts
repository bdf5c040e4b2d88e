// Chooses the transport for `unix:` addresses: Unix sockets, or named pipes on Windows.
//
// Invariant: both admit only processes of the same user, and both distinguish an ended node from an absent one.
import { join } from 'node:path'
import { PipeTransport } from './pipe.ts'
import { profileFolder } from './socket-path.ts'
import type { Transport } from './transport.ts'
import { UnixTransport } from './unix.ts'

export function localTransport(): Transport {
  return process.platform === 'win32' ? windowsPipes({ unref: false }) : new UnixTransport()
}

export function windowsPipes({ unref }: { readonly unref: boolean }): PipeTransport {
  return new PipeTransport({ keyFile: join(profileFolder(), 'key'), namespace: '\\\\.\\pipe\\', unref })
}
