/**
 * A client for SFTP, version 3 (draft-ietf-secsh-filexfer-02), which every server speaks. It runs over
 * the user's own `ssh`, whose configuration `ssh2` doesn't read.
 */
import { posix } from 'node:path';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { STORAGE_RACE_TRIES_MAX } from '../../core/limits.js';
import { RemoteProgram } from './sshProgram.js';
import type { SystemSshSettings, SshTarget } from './sshArguments.js';
import { mapConcurrent } from '../../core/pool.js';
import { encodeSshString, SshFieldReader, encodeSshUint32 } from '../sshFields.js';

/** Requests for pieces of a file under way at once, as OpenSSH's own client has them. */
const SFTP_AT_ONCE_MAX = 64;

const REQUEST = {
  init: 1,
  open: 3,
  close: 4,
  read: 5,
  write: 6,
  fstat: 8,
  setstat: 9,
  opendir: 11,
  readdir: 12,
  remove: 13,
  mkdir: 14,
  rmdir: 15,
  stat: 17,
  rename: 18,
  extended: 200,
} as const;
const REPLY = {
  version: 2,
  status: 101,
  handle: 102,
  data: 103,
  name: 104,
  attributes: 105,
  extended: 201,
} as const;
const STATUS = {
  ok: 0,
  end: 1,
  missing: 2,
  denied: 3,
  failure: 4,
  invalid: 5,
  unsupported: 8,
} as const;
const ATTRIBUTE = { size: 1, owner: 2, mode: 4, times: 8, extended: 2 ** 31 } as const;
const FOLDER_TYPE = 0o040_000;
const TYPES = 0o170_000;
/** Opens for reading, and for writing a new or truncated file. */
const [READ, WRITE_TRUNCATED] = [1, 2 + 8 + 16];
/** Every server takes this much in one request. */
const CHUNK_BYTES = 32_768;
const PACKET_BYTES_MAX = 1_048_576;
const RENAME_OVER = 'posix-rename@openssh.com';

export interface SftpAttributes {
  readonly size: number;
  readonly isFolder: boolean;
  /** In seconds since 1970. */
  readonly modified: number;
}

export interface SftpEntry extends SftpAttributes {
  readonly name: string;
}

type Part = number | bigint | string | Uint8Array;
interface Reply {
  readonly kind: number;
  readonly fields: SshFieldReader;
}

/** A failed request. Its code is one of `STATUS`, or another one of the protocol. */
export class SftpError extends WnError {
  constructor(
    readonly status: number,
    host: string,
    reason: string,
    isFull = false,
  ) {
    const isDenied = status === STATUS.denied;
    super(isDenied ? 'denied' : 'unreachable', `${host} refuses by SFTP: ${reason}`, {
      safe: 'nothing is lost',
      hint: 'may this user read and write the folder there, and has its disk space?',
      ...(isFull && { details: { full: 'disk' } }),
    });
  }
}

export class SftpClient {
  private readonly waiting = new Map<number, (reply: Reply | WnError) => void>();
  private extensions: ReadonlySet<string> = new Set();
  private lastId = 0;
  /** Why the connection has ended. A later request would wait forever for its reply. */
  private ended: WnError | null = null;

  private constructor(
    private readonly program: RemoteProgram,
    private readonly host: string,
  ) {}

  /** Throws `unreachable`. */
  static async connect(command: SystemSshSettings, target: SshTarget): Promise<SftpClient> {
    try {
      return await SftpClient.start(command, target);
    } catch (error) {
      const isSilent = error instanceof WnError && error.details['stderr'] === '';
      if (!isSilent || command.isFresh === true) throw error;
      // Over a shared login, `ssh` ends without a word if the host has no SFTP. Alone, it says so.
      return SftpClient.start({ ...command, isFresh: true }, target);
    }
  }

  private static async start(command: SystemSshSettings, target: SshTarget): Promise<SftpClient> {
    const program = await RemoteProgram.start(command, target, 'sftp', true);
    const sftp = new SftpClient(program, target.host);
    program.write(packet(REQUEST.init, 3));
    const { kind, fields } = await sftp.next();
    if (kind !== REPLY.version) throw strange();
    fields.number();
    const extensions = new Set<string>();
    while (!fields.isEnd) {
      extensions.add(textIn(fields));
      fields.bytes();
    }
    sftp.extensions = extensions;
    void sftp.listen();
    return sftp;
  }

  /** Null if there is no such folder. */
  async readFolder(path: string): Promise<readonly SftpEntry[] | null> {
    const handle = await this.open(REQUEST.opendir, path);
    if (handle === null) return null;
    const entries: SftpEntry[] = [];
    for (;;) {
      const reply = await this.orNull(this.ask(REPLY.name, REQUEST.readdir, handle), STATUS.end);
      if (reply === null) break;
      for (let left = reply.number(); left > 0; left--) {
        const name = textIn(reply);
        // The line that `ls -l` would print.
        reply.bytes();
        entries.push({ name, ...attributesIn(reply) });
      }
    }
    await this.ask(REPLY.status, REQUEST.close, handle);
    return entries.filter(({ name }) => name !== '.' && name !== '..');
  }

  /** Null if there is no such file. */
  async attributes(path: string): Promise<SftpAttributes | null> {
    const reply = await this.orNull(this.ask(REPLY.attributes, REQUEST.stat, path));
    return reply && attributesIn(reply);
  }

  /** Null if there is no such file. Reads no more than `bytesMax`. */
  async read(path: string, bytesMax: number): Promise<Buffer | null> {
    const found = await this.attributes(path);
    if (found === null || found.isFolder) return null;
    const handle = await this.open(REQUEST.open, path, READ, 0);
    if (handle === null) return null;
    // Another device may have replaced the file just now, so asks for the size of the open one.
    const opened = await this.ask(REPLY.attributes, REQUEST.fstat, handle).catch(() => null);
    const size = (opened && attributesIn(opened).size) || found.size;
    try {
      if (size > bytesMax) {
        throw new WnError('too_large', `'${path}' on ${this.host} has ${size} bytes`);
      }
      const bytes = Buffer.alloc(size);
      await this.inChunks(size, async (start, end) => {
        for (let at = start; at < end;) {
          const reply = await this.ask(REPLY.data, REQUEST.read, handle, BigInt(at), end - at);
          const count = Buffer.from(reply.bytes()).copy(bytes, at, 0, end - at);
          if (count === 0) throw strange();
          at += count;
        }
      });
      return bytes;
    } finally {
      await this.ask(REPLY.status, REQUEST.close, handle);
    }
  }

  /** Creates or overwrites a file, and has the server sync it if it can. */
  async write(path: string, bytes: Uint8Array): Promise<void> {
    try {
      await this.writeAndSync(path, bytes);
    } catch (error) {
      // Version 3 has no status for a full disk, so only the free space can show that cause.
      const isVague = error instanceof SftpError && error.status === STATUS.failure;
      if (!isVague || (await this.freeBytes(posix.dirname(path))) >= bytes.byteLength) throw error;
      throw new SftpError(STATUS.failure, this.host, 'its disk is full', true);
    }
  }

  /** Infinite if the server doesn't say. OpenSSH's file `PROTOCOL` describes the reply. */
  private async freeBytes(folder: string): Promise<number> {
    const statvfs = 'statvfs@openssh.com';
    if (!this.extensions.has(statvfs)) return Infinity;
    const reply = await this.ask(REPLY.extended, REQUEST.extended, statvfs, folder).catch(
      rethrowIfBug,
    );
    if (reply instanceof WnError) return Infinity;
    const next = (): number => Number(reply.take(8).readBigUInt64BE());
    const [, blockBytes, blocks, , available] = [next(), next(), next(), next(), next()];
    return blocks === 0 ? Infinity : available * blockBytes;
  }

  private async writeAndSync(path: string, bytes: Uint8Array): Promise<void> {
    const handle = await this.open(REQUEST.open, path, WRITE_TRUNCATED, 0);
    if (handle === null) throw new SftpError(STATUS.missing, this.host, `no folder for ${path}`);
    await this.inChunks(bytes.byteLength, async (start, end) => {
      const piece = bytes.subarray(start, end);
      await this.ask(REPLY.status, REQUEST.write, handle, BigInt(start), piece);
    });
    const sync = 'fsync@openssh.com';
    if (this.extensions.has(sync)) {
      // OpenSSH offers the request even if the disk lacks fsync.
      const synced = this.ask(REPLY.status, REQUEST.extended, sync, handle);
      await this.orNull(this.orNull(synced, STATUS.unsupported), STATUS.invalid);
    }
    await this.ask(REPLY.status, REQUEST.close, handle);
  }

  /** Replaces `to` if it exists: at once, or by deleting it first on servers that can't. */
  async rename(from: string, to: string): Promise<void> {
    if (this.extensions.has(RENAME_OVER)) {
      await this.ask(REPLY.status, REQUEST.extended, RENAME_OVER, from, to);
      return;
    }
    await this.remove(to);
    await this.ask(REPLY.status, REQUEST.rename, from, to);
  }

  /**
   * False if `to` exists. The protocol's own rename must fail then, and has no status for that. OpenSSH
   * makes a hard link, so that only one of two racing calls succeeds.
   */
  async renameUnlessExists(from: string, to: string): Promise<boolean> {
    return (await this.createOrFind(to, REQUEST.rename, from, to)) === null;
  }

  async setModified(path: string, seconds: number): Promise<void> {
    await this.ask(REPLY.status, REQUEST.setstat, path, ATTRIBUTE.times, seconds, seconds);
  }

  /** A missing file is no error. */
  async remove(path: string): Promise<void> {
    await this.orNull(this.ask(REPLY.status, REQUEST.remove, path));
  }

  /** Servers have no status of its own for a folder with files, so no refusal is an error. */
  async removeIfEmpty(folder: string): Promise<void> {
    await this.ask(REPLY.status, REQUEST.rmdir, folder).catch((error: unknown) => {
      if (!(error instanceof SftpError)) throw error;
    });
  }

  /** An existing folder is no error. */
  async makeFolder(path: string): Promise<void> {
    const found = await this.createOrFind(path, REQUEST.mkdir, path, 0);
    if (found?.isFolder === false)
      throw new SftpError(STATUS.failure, this.host, `${path} is no folder`);
  }

  async close(): Promise<void> {
    await this.program.finish();
  }

  /**
   * Null if the request has made `path`, or else what is there. No status says that a name is taken, so
   * this looks after a refusal. Another device may have deleted the name in between.
   */
  private async createOrFind(
    path: string,
    kind: number,
    ...parts: readonly Part[]
  ): Promise<SftpAttributes | null> {
    for (let tries = 1; ; tries++) {
      try {
        await this.ask(REPLY.status, kind, ...parts);
        return null;
      } catch (error) {
        if (!(error instanceof SftpError)) throw error;
        const found = await this.attributes(path);
        if (found !== null) return found;
        if (error.status !== STATUS.failure || tries === STORAGE_RACE_TRIES_MAX) throw error;
      }
    }
  }

  private async open(kind: number, path: string, ...more: Part[]): Promise<Uint8Array | null> {
    const reply = await this.orNull(this.ask(REPLY.handle, kind, path, ...more));
    return reply?.bytes() ?? null;
  }

  private async orNull(
    reply: Promise<SshFieldReader | null>,
    status: number = STATUS.missing,
  ): Promise<SshFieldReader | null> {
    try {
      return await reply;
    } catch (error) {
      if (error instanceof SftpError && error.status === status) return null;
      throw error;
    }
  }

  /** Runs `work` on the pieces of a file concurrently, to hide the latency to the server. */
  private async inChunks(
    size: number,
    work: (start: number, end: number) => Promise<void>,
  ): Promise<void> {
    const starts = Array.from({ length: Math.ceil(size / CHUNK_BYTES) }, (_, n) => n * CHUNK_BYTES);
    await mapConcurrent(SFTP_AT_ONCE_MAX, starts, (start) =>
      work(start, Math.min(size, start + CHUNK_BYTES)),
    );
  }

  /** The fields of a reply of this kind. Throws `SftpError` for another status than success. */
  private async ask(
    expected: number,
    kind: number,
    ...parts: readonly Part[]
  ): Promise<SshFieldReader> {
    if (this.ended !== null) throw this.ended;
    const id = ++this.lastId;
    const reply = await new Promise<Reply | WnError>((resolve) => {
      this.waiting.set(id, resolve);
      this.program.write(packet(kind, id, ...parts));
    });
    if (reply instanceof WnError) throw reply;
    const { fields } = reply;
    if (reply.kind === REPLY.status) {
      const status = fields.number();
      // Some servers leave out the message.
      const reason = (!fields.isEnd && textIn(fields)) || `status ${status}`;
      if (status !== STATUS.ok) throw new SftpError(status, this.host, reason);
    }
    if (reply.kind !== expected) throw strange();
    return fields;
  }

  /** Hands out replies until the program ends. */
  private async listen(): Promise<void> {
    try {
      for (;;) {
        const reply = await this.next();
        const id = reply.fields.number();
        this.waiting.get(id)?.(reply);
        this.waiting.delete(id);
      }
    } catch (error) {
      const fault = error instanceof WnError ? error : strange();
      this.ended = fault;
      for (const fail of this.waiting.values()) fail(fault);
      this.waiting.clear();
    }
  }

  private async next(): Promise<Reply> {
    const bytes = await this.program.read((output) => {
      if (output.byteLength < 4) return null;
      const end = 4 + output.readUInt32BE();
      if (end < 5 || end > PACKET_BYTES_MAX) throw strange();
      return end > output.byteLength ? null : end;
    });
    return { kind: bytes[4]!, fields: new SshFieldReader(bytes.subarray(5), strange) };
  }
}

function strange(): WnError {
  return new WnError('unreachable', 'the host’s answer is not SFTP', {
    safe: 'nothing is lost',
    hint: 'if a start-up file of the shell there prints something, have it do so at a terminal only',
  });
}

function packet(kind: number, ...parts: readonly Part[]): Buffer {
  const bytes = parts.flatMap((part) => {
    if (typeof part === 'number') return encodeSshUint32(part);
    if (typeof part !== 'bigint') return encodeSshString(part);
    return [encodeSshUint32(Number(part >> 32n)), encodeSshUint32(Number(part & 0xffff_ffffn))];
  });
  return encodeSshString(Buffer.concat([Buffer.of(kind), ...bytes]));
}

function textIn(fields: SshFieldReader): string {
  return fields.bytes().toString('utf8');
}

function attributesIn(fields: SshFieldReader): SftpAttributes {
  const flags = fields.number();
  const has = (flag: number): boolean => Math.floor(flags / flag) % 2 === 1;
  const size = has(ATTRIBUTE.size) ? fields.number() * 2 ** 32 + fields.number() : 0;
  if (has(ATTRIBUTE.owner)) fields.take(8);
  const mode = has(ATTRIBUTE.mode) ? fields.number() : 0;
  const [, modified = 0] = has(ATTRIBUTE.times) ? [fields.number(), fields.number()] : [];
  for (let left = has(ATTRIBUTE.extended) ? fields.number() : 0; left > 0; left--) {
    fields.bytes();
    fields.bytes();
  }
  return { size, isFolder: (mode & TYPES) === FOLDER_TYPE, modified };
}

export function isMissingOnServer(error: unknown): boolean {
  return error instanceof SftpError && error.status === STATUS.missing;
}
