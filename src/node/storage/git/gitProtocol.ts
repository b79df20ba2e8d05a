/**
 * The part of Git's wire protocol (version 0, gitprotocol-pack(5)) that a storage needs: list
 * branches, fetch commits, push branches. HTTPS and SSH carry the same bytes.
 *
 * isomorphic-git has no SSH, pushes one branch at a time, and asks the server for the branches again
 * before each fetch and push. The program `git` needs a repository on disk, and five requests where
 * three do.
 */
import { hasReason, WnError } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import type { SpillBuffer } from '../../disk/spool.js';
import { serverWords } from '../../net/serverWords.js';

/** A commit, tree or blob: 40 hexadecimal digits. */
export type ObjectId = string;

export const ZERO_OBJECT_ID: ObjectId = '0'.repeat(40);

export type GitService = 'git-upload-pack' | 'git-receive-pack';

/** Carries Git's protocol to a repository. */
export interface GitTransport {
  /**
   * Returns the server's list of refs. `isKnown` is true if branches of this repository are cached
   * from earlier use. HTTPS then sends stored credentials without waiting for a 401.
   */
  advertisement(isKnown: boolean): Promise<Buffer>;
  /** Gives the answer to `take` piece by piece. */
  fetch(request: Buffer, take: (piece: Buffer) => void): Promise<void>;
  push(request: Buffer): Promise<Buffer>;
  /** The server's clock after a request. Only HTTP tells it. */
  timeMs?(): number | null;
  close(): Promise<void>;
}

export interface RefAdvertisement {
  readonly refs: ReadonlyMap<string, ObjectId>;
  readonly capabilities: readonly string[];
}

const LENGTH_CHARS = 4;
const FLUSH = Buffer.from('0000');
/** A flush packet, which tells the server after its advertisement that the client wants nothing. */
export const EMPTY_FETCH_REQUEST = FLUSH;

function packet(text: string): Buffer {
  const length = LENGTH_CHARS + Buffer.byteLength(text);
  return Buffer.from(length.toString(16).padStart(LENGTH_CHARS, '0') + text);
}

/** A packet's end, and its content, which is null for a flush. Null if it isn't whole. */
function packetAt(
  bytes: Buffer,
  at: number,
): { readonly end: number; readonly content: Buffer | null } | null {
  const digits = bytes.toString('latin1', at, at + LENGTH_CHARS);
  if (digits.length < LENGTH_CHARS) return null;
  const length = /^[0-9a-f]{4}$/i.test(digits) ? parseInt(digits, 16) : NaN;
  if (length === 0) return { end: at + LENGTH_CHARS, content: null };
  if (!(length >= LENGTH_CHARS)) throw notGit();
  const end = at + length;
  return end > bytes.byteLength ? null : { end, content: bytes.subarray(at + LENGTH_CHARS, end) };
}

function* packets(bytes: Buffer): Generator<Buffer | null> {
  for (let at = 0; at < bytes.byteLength;) {
    const found = packetAt(bytes, at);
    if (found === null) throw cutShort();
    yield found.content;
    at = found.end;
  }
}

/** The length of the advertisement at the beginning of a stream; null if more must come. */
export function advertisementEnd(bytes: Buffer): number | null {
  const first = packetAt(bytes, 0);
  if (first?.content?.toString('latin1', 0, 4) === 'ERR ') return first.end;
  // The server waits after its flush. Without this check, a long list would be read again and again.
  if (!bytes.subarray(-LENGTH_CHARS).equals(FLUSH)) return null;
  for (let at = 0; ;) {
    const found = packetAt(bytes, at);
    if (found === null) return null;
    if (found.content === null) return found.end;
    at = found.end;
  }
}

/** Throws `invalid` for anything else, and `unreachable` for half an answer. */
export function parseAdvertisement(bytes: Buffer): RefAdvertisement {
  const refs = new Map<string, ObjectId>();
  let capabilities: readonly string[] = [];
  let isEnded = false;
  for (const content of packets(bytes)) {
    isEnded = content === null;
    if (content === null) continue;
    const text = content.toString('utf8').replace(/\n$/, '');
    // HTTP begins with the service's name. A shallow repository lists where its history ends.
    if (/^(# service=|version |shallow )/.test(text)) continue;
    if (text.startsWith('ERR ')) throw refused(text.slice(4));
    const [line = '', listed] = text.split('\0');
    if (listed !== undefined) capabilities = listed.trim().split(' ');
    // Of all kinds of spaces, Git forbids only those of ASCII in a name (git-check-ref-format(1)).
    const [, id, name] = /^([0-9a-f]{40}) ([^ ]+)$/.exec(line) ?? [];
    if (capabilities.includes('object-format=sha256')) throw otherFormat();
    if (id === undefined || name === undefined) throw notGit();
    if (id !== ZERO_OBJECT_ID) refs.set(name, id);
  }
  if (!isEnded) throw cutShort();
  return { refs, capabilities };
}

/**
 * Asks for all objects of `wants` that aren't reachable from `haves`. Without `haves`, asks for the
 * newest commits alone, without those before them. Git also leaves out `heldBlobs`.
 */
export function encodeFetchRequest(
  capabilities: readonly string[],
  wants: readonly ObjectId[],
  haves: readonly ObjectId[],
  heldBlobs: readonly ObjectId[] = [],
): Buffer {
  // Azure DevOps and AWS CodeCommit refuse clients without `multi_ack`. Its answers are skipped.
  const known = ['multi_ack_detailed', 'side-band-64k', 'no-progress', 'shallow'];
  const used = known.filter((name) => capabilities.includes(name)).join(' ');
  const isShallow = haves.length === 0 && capabilities.includes('shallow');
  return Buffer.concat([
    ...wants.map((id, index) => packet(`want ${id}${index === 0 ? ` ${used}` : ''}\n`)),
    ...(isShallow ? [packet('deepen 1\n')] : []),
    FLUSH,
    ...[...haves, ...heldBlobs].map((id) => packet(`have ${id}\n`)),
    packet('done\n'),
  ]);
}

const [DATA, , FATAL] = [1, 2, 3];

/** Finds the pack in the answer to `encodeFetchRequest`, which comes piece by piece. */
export class FetchResponseParser {
  /** Bytes of a packet that isn't whole yet. */
  #rest: Buffer = Buffer.alloc(0);
  #isRaw = false;

  constructor(private readonly pack: Pick<SpillBuffer, 'add'>) {}

  /** Throws `unreachable` for a refusal. */
  add(piece: Buffer): void {
    if (this.#isRaw) return this.pack.add(piece);
    const bytes = this.#rest.byteLength === 0 ? piece : Buffer.concat([this.#rest, piece]);
    let at = 0;
    for (;;) {
      // Without side bands, the pack follows the last packet.
      this.#isRaw = bytes.toString('latin1', at, at + 4) === 'PACK';
      if (this.#isRaw) return this.pack.add(bytes.subarray(at));
      const found = packetAt(bytes, at);
      if (found === null) break;
      const { content, end } = found;
      if (content?.[0] === DATA) this.pack.add(content.subarray(1));
      if (content?.[0] === FATAL) throw refused(content.toString('utf8', 1));
      if (content?.toString('latin1', 0, 4) === 'ERR ') throw refused(content.toString('utf8', 4));
      at = end;
    }
    this.#rest = bytes.subarray(at);
  }

  /** Throws `unreachable` for half an answer. */
  end(): void {
    if (this.#rest.byteLength > 0 && !this.#isRaw) throw cutShort();
  }
}

export interface RefUpdate {
  readonly ref: string;
  readonly old: ObjectId;
  /** `ZERO_OBJECT_ID` deletes the ref. */
  readonly new: ObjectId;
}

/** `pack` must be null if all updates are deletions. */
export function encodePushRequest(updates: readonly RefUpdate[], pack: Buffer | null): Buffer {
  const commands = updates.map((update, index) => {
    const capabilities = index === 0 ? '\0 report-status side-band-64k agent=wn' : '';
    return packet(`${update.old} ${update.new} ${update.ref}${capabilities}`);
  });
  return Buffer.concat([...commands, FLUSH, ...(pack === null ? [] : [pack])]);
}

/** Returns the refs that the server didn't update, each with the reason in the server's own words. */
export function parsePushRefusals(
  answer: Buffer,
  updates: readonly RefUpdate[],
): ReadonlyMap<string, string> {
  const report: Buffer[] = [];
  const lines: Buffer[] = [];
  let serverText = '';
  for (const content of packets(answer)) {
    const band = content?.[0] ?? 0;
    if (content === null) continue;
    else if (band === DATA) report.push(content.subarray(1));
    else if (band <= FATAL) serverText += content.toString('utf8', 1);
    else lines.push(content);
  }
  for (const line of packets(Buffer.concat(report))) if (line !== null) lines.push(line);
  const [unpacked, ...results] = lines.map((line) => line.toString('utf8').trim());
  const isUnpacked = unpacked === 'unpack ok';
  const accepted = new Set(isUnpacked ? results : []);
  const reasons = results
    .filter((line) => !line.startsWith('ok '))
    .map((line) => line.replace(/^ng \S+ /, ''));
  const why = serverWords([isUnpacked ? '' : unpacked, ...new Set(reasons), serverText].join('\n'));
  return new Map(
    updates.filter(({ ref }) => !accepted.has(`ok ${ref}`)).map(({ ref }) => [ref, why]),
  );
}

function cutShort(): WnError {
  return new WnError('unreachable', 'the Git server’s answer broke off', {
    safe: 'nothing is lost',
    hint: 'run the same command again',
    details: { reason: 'cut_short' },
  });
}

function notGit(): WnError {
  return new WnError('invalid', 'no Git server answers at that address', {
    safe: 'nothing was exchanged',
    hint: 'copy the repository’s address from the web page of its host',
  });
}

function refused(serverText: string): WnError {
  return new WnError('unreachable', `the Git server refuses: ${serverWords(serverText)}`, {
    safe: 'nothing is lost',
    hint: 'see what it says',
    details: { reason: 'fetch_refused' },
  });
}

export function isRefusedFetch(error: unknown): boolean {
  return hasReason(error, 'fetch_refused');
}

function otherFormat(): WnError {
  return new WnError('invalid', 'that repository uses SHA-256 names, which wn does not support', {
    safe: 'nothing was changed',
    hint: say`make a repository in the SHA-1 format: ${shell`git init --bare --object-format=sha1`}`,
  });
}
