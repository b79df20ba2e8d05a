/**
 * What a client and the warm process say to each other. docs/design/warm.md follows a command.
 *
 *     frame = kind (1 byte) length (4 bytes, big-endian) bytes
 *
 * Only equal builds run each other's commands, but `wn down` must reach a process of any version.
 * So the address file and the frames KEY, WELCOME, LET_GO and EXIT never change.
 */
import { readFileSync } from 'node:fs';
import type { Environment } from '../../core/ports.js';
import { connectQuickly, type ByteConnection } from './quickSocket.js';

/** In the device's home. `bin/load.js` looks for it. */
export const ADDRESS_FILE = 'up/commands.json';

export const WARM_COMMANDS: readonly string[] =
  'status commit sync push pull log diff show set'.split(' ');

export const FRAME = {
  /** From the client: `WarmAddress.key`. */
  key: 1,
  /** `Welcome`. A process that doesn't know the key closes the connection instead. */
  welcome: 2,
  /** From the client: the workspace's folder, or nothing for all. `exit` lists the folders. */
  letGo: 3,
  /** The exit code, in decimal. */
  exit: 4,
  /** From the client: `RunRequest`. */
  run: 5,
  /** The process has checked the caller, or has noticed its signal. */
  heard: 6,
  /** The client must run the command by itself. */
  cold: 7,
  /** From now on, the client must not run the command again if the process dies. */
  unrepeatable: 8,
  stdout: 9,
  stderr: 10,
  /** Text for the pager, or nothing at its end. */
  page: 11,
  /** From the client, for each of the three kinds above: nothing, or a `WriteFailure`. */
  written: 12,
  /** For standard error, and without an answer. */
  progress: 13,
  /** From the client: the name of a signal. */
  signal: 14,
  /** From the client: a workspace's folder. `exit` has a `KeptWorkspace`, or null. */
  describe: 15,
} as const;

export interface WarmAddress {
  readonly socket: string;
  /** Shows that the client can read the device's home. */
  readonly key: string;
  /** Shows that the process is the one that wrote this file. Another user may have taken its socket. */
  readonly answer: string;
}

export interface Welcome {
  readonly answer: string;
  /** On Linux, the client takes this name for a moment, to prove that its process id is its own. */
  readonly challenge: string | null;
  readonly pid: number;
}

export interface RunRequest {
  readonly pid: number;
  /** Differs for each installation of wn and of Node.js. */
  readonly build: string;
  /** User, groups and umask. */
  readonly user: string;
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly env: Environment;
  /** For each standard stream: its width if it is a terminal, and otherwise null. */
  readonly columns: readonly [number | null, number | null, number | null];
  readonly hasControllingTerminal: boolean;
}

/** What the process keeps of one workspace. */
export interface KeptWorkspace {
  /** The time that is left, unless a command comes. */
  readonly leftMs: number;
  readonly endsWithTerminal: boolean;
  /** The addresses of the remotes to which it has a connection. */
  readonly urls: readonly string[];
}

/** What the client passes to the program if the warm process hasn't run the command to its end. */
export interface ColdStart {
  /** What the warm attempt has written to standard error. The cold command doesn't repeat it. */
  readonly written?: Uint8Array;
  /** True if the process has died after the command had begun to take effect. */
  readonly mayHaveRun?: boolean;
}

/** What the client passes to the program's code for the pager. */
export interface PagedText {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Stops the command, for a signal that isn't meant for the pager. */
  readonly interrupt: (signal: NodeJS.Signals) => void;
}

export interface WriteFailure {
  readonly code: string | undefined;
  readonly message: string;
}

export interface Frame {
  readonly kind: number;
  readonly bytes: Buffer;
}

const HEAD_BYTES = 5;

export class FrameSocket {
  /** Frames that have arrived can still be read. */
  isClosed = false;
  private readonly unread: Frame[] = [];
  private pieces: Buffer[] = [];
  private length = 0;
  private wake = (): void => undefined;

  constructor(private readonly socket: ByteConnection) {
    socket.listen(
      (bytes) => this.take(bytes),
      () => ((this.isClosed = true), this.wake()),
    );
  }

  /** A frame for a closed connection is dropped. */
  send(kind: number, content: string | Uint8Array = ''): void {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content;
    const head = Buffer.of(kind, 0, 0, 0, 0);
    head.writeUInt32BE(bytes.length, 1);
    if (!this.isClosed) this.socket.write(Buffer.concat([head, bytes]));
  }

  /** Null once the connection has ended. Only one caller may wait at a time. */
  async next(): Promise<Frame | null> {
    while (this.unread.length === 0 && !this.isClosed)
      await new Promise<void>((resolve) => (this.wake = resolve));
    return this.unread.shift() ?? null;
  }

  destroy(): void {
    this.socket.destroy();
  }

  private take(piece: Buffer): void {
    this.pieces.push(piece);
    this.length += piece.length;
    while (this.length >= HEAD_BYTES) {
      const [first] = this.pieces;
      const head = first!.length >= HEAD_BYTES ? first! : Buffer.concat(this.pieces, HEAD_BYTES);
      const end = HEAD_BYTES + head.readUInt32BE(1);
      if (this.length < end) break;
      const all = this.pieces.length === 1 ? first! : Buffer.concat(this.pieces);
      this.unread.push({ kind: all[0]!, bytes: all.subarray(HEAD_BYTES, end) });
      this.length -= end;
      this.pieces = this.length === 0 ? [] : [all.subarray(end)];
    }
    this.wake();
  }
}

/** Null if no process has left an address in this file. */
export function readAddress(file: string): WarmAddress | null {
  try {
    const address = JSON.parse(readFileSync(file, 'utf8')) as WarmAddress;
    return typeof address.socket === 'string' && typeof address.key === 'string' ? address : null;
  } catch {
    return null;
  }
}

export interface Call {
  readonly frames: FrameSocket;
  readonly welcome: Welcome;
}

/** Null unless the process that wrote the address answers in time. */
export async function callWarmProcess(
  address: WarmAddress,
  timeoutMs: number,
): Promise<Call | null> {
  const socket = await connectQuickly(address.socket);
  if (socket === null) return null;
  const frames = new FrameSocket(socket);
  const timer = setTimeout(() => frames.destroy(), timeoutMs);
  frames.send(FRAME.key, address.key);
  const first = await frames.next();
  clearTimeout(timer);
  try {
    const welcome = JSON.parse(String(first?.bytes)) as Welcome;
    if (welcome.answer === address.answer) return { frames, welcome };
  } catch {
    // Nobody has answered, or another program.
  }
  frames.destroy();
  return null;
}

/** The value of `RunRequest.user` for this process. */
export function describeUser(): string {
  // Without an argument, `umask` is deprecated. It would set the mask twice, too.
  const umask = process.umask(0o077);
  process.umask(umask);
  return [process.geteuid?.(), process.getegid?.(), process.getgroups?.().sort(), umask].join(' ');
}
