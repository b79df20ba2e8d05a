/**
 * Bundles: a one-way sync in a file, for devices without a connection. The frames are those of a
 * session. Readers need no right from the sender, since every commit is verified like any other.
 * The caller handles the file.
 *
 *   bundle  = "wn-bundle/1\n" record…            records as in segments (`core/model/frame.ts`)
 *   records = BUNDLE HAVE… (RUNS | PART)… RECORDS… BLOB… DONE
 *
 * HAVE lists the commits that the reader must hold already. RECORDS contain the whole strong log.
 * DONE has counts and the digest of everything before it. A backup's bundle is **packed**: it may also
 * have FORM and COMPRESSED.
 */
import { concat, equalBytes, utf8 } from '../core/bytes.js';
import { isDamagedDataError, WnError, hasCode } from '../core/errors.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { unfinished } from '../core/hints/commandName.js';
import { encodeRecord, RECORD_HEAD_BYTES, readRecord } from '../core/model/frame.js';
import { PENDING_COMMITS_MAX, SYNC_FRAME_BYTES_MAX, SYNC_REJECTED_MAX } from '../core/limits.js';
import { NEWEST_FORMAT } from '../core/model/op.js';
import { say, type UserText } from '../core/phrase.js';
import { digestWithGreetings, extendDigest, INITIAL_DIGEST } from './session/digest.js';
import {
  decodeMessage,
  encodeMessage,
  type DoneMessage,
  type HaveMessage,
  type SyncMessage,
} from './session/frames.js';
import { compareWithStore, vectorOf } from './session/have.js';
import { HavePageAssembler, encodeHavePages } from './session/havePages.js';
import { readStrongLogFrames } from './session/strongRecords.js';
import { packBlobs, packForm, packRuns, type PackedFrame } from './session/pack.js';
import type { BundleSource, AdvertisedLogHead, Chunk, SyncStore } from './session/store.js';
import { FrameImporter, MessageAssemblers } from './intake.js';
import type { Deflate } from '../core/ports.js';
import { compressFrame, decompressFrame } from './compressedFrames.js';

/**
 * The first line of a bundle or backup, which names its kind and version. The version is that of the
 * workspace's format.
 */
export function magicLineOf(kind: 'bundle' | 'backup', format: number | null = null): Uint8Array {
  return utf8(`wn-${kind}/${format ?? 1}\n`);
}

/** Whether a file that begins with these bytes is of this kind, in any version. */
export function isOfKind(start: Uint8Array, kind: 'bundle' | 'backup'): boolean {
  return Buffer.from(start).toString('latin1').startsWith(`wn-${kind}/`);
}

const MAGIC = magicLineOf('bundle');
/** Its bundle names the format. A digit would be taken by the next format. */
export const PACKED_BACKUP_LINE = utf8('wn-backup/p\n');

/**
 * Yields a bundle of everything that `source` holds beyond `since`; an empty `since` means
 * everything. `fetched` has more chunks, which `source` doesn't store. `deflate` packs the commits.
 */
export async function* writeBundle(
  source: BundleSource,
  since: readonly AdvertisedLogHead[],
  fetched?: AsyncIterable<Chunk>,
  deflate?: Deflate,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield magicLineOf('bundle', source.strong?.format?.());
  let digest = INITIAL_DIGEST;
  let [commits, blobs] = [0, 0];
  for await (const packed of bundleFrames(source, since, fetched)) {
    digest = extendDigest(digest, packed.frame);
    commits += packed.commits;
    blobs += packed.blobs;
    yield encodeRecord(deflate ? compressFrame(deflate, packed.frame) : packed.frame);
  }
  const seal = digestWithGreetings([MAGIC], digest);
  yield encodeRecord(encodeMessage({ type: 'done', commits, blobs, heldBack: 0, digest: seal }));
}

async function* bundleFrames(
  source: BundleSource,
  since: readonly AdvertisedLogHead[],
  fetched?: AsyncIterable<Chunk>,
): AsyncGenerator<PackedFrame, void, undefined> {
  const opening = encodeMessage({ type: 'bundle', workspace: source.workspace });
  const packed = (frame: Uint8Array): PackedFrame => ({ frame, commits: 0, blobs: 0 });
  yield* [opening, ...encodeHavePages(vectorOf(since), null)].map(packed);
  yield* packRuns(source.since(since));
  for await (const { frame } of readStrongLogFrames(source.strong, 0)) yield packed(frame);
  // These come first, because their transfer may add lists of chunks to `source`.
  for await (const { hash, bytes, isForm } of fetched ?? [])
    yield* isForm ? [packForm(hash, bytes)] : packBlobs({ readBlob: () => bytes }, [hash]);
  for await (const hash of source.blobsSince(since)) yield* packBlobs(source, [hash]);
}

export type BundleImportResult = Pick<
  FrameImporter,
  'commits' | 'added' | 'pending' | 'forks' | 'blobs' | 'rejected'
>;

export type BundleTarget = Pick<
  SyncStore,
  'workspace' | 'headsAt' | 'ingest' | 'writeBlobs' | 'strong' | 'forks'
>;

/**
 * Stores a bundle in steps of `SYNC_CREDIT_BYTES`.
 *
 * These errors come before anything is stored: `invalid` for another file or workspace,
 * `unknown_format` for a newer version, `condition_not_met` if earlier commits are missing.
 * `damage` means a truncated or altered bundle. Its complete parts are then stored and counted in
 * `details`. `backup` is for the user's own backup, whose entries no storage has to confirm.
 */
export async function importBundle(
  chunks: AsyncIterable<Uint8Array>,
  target: BundleTarget,
  backup?: { readonly deflate: Deflate },
): Promise<BundleImportResult> {
  const reader = new Reader(target);
  const { intake } = reader;
  intake.trustsEntries = intake.takesForms = backup !== undefined;
  try {
    for await (const frame of records(chunks))
      await reader.take(backup ? asDamage(() => decompressFrame(backup.deflate, frame)) : frame);
    if (reader.stage !== 'done') throw damaged('it is cut short');
  } catch (error) {
    if (!isDamagedDataError(error)) throw error;
    await intake.flush();
    const { added, blobs } = intake;
    const kept = added === 1 ? '1 commit' : `${added} commits`;
    throw new WnError('damage', `${error.message}; wn has kept ${kept} before that`, {
      hint: say`copy the file again, then repeat ${unfinished('unbundle')}; it adds only commits that are missing`,
      details: { added, blobs },
      cause: error,
    });
  }
  const { commits, added, pending, forks, blobs, rejected } = intake;
  return { commits, added, pending, forks, blobs, rejected };
}

/** Reads only the start. Throws like `importBundle` if that is no bundle's. */
export async function workspaceOfBundle(chunks: AsyncIterable<Uint8Array>): Promise<string | null> {
  const first = await records(chunks).next();
  const message = first.done === true ? null : decodeMessage(first.value);
  return message?.type === 'bundle' ? message.workspace : null;
}

/** Splits the input into the frames of a bundle. */
async function* records(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let offset = 0;
  let buffer = await readAtLeast(source, new Uint8Array(), MAGIC.byteLength);
  checkMagic(buffer.subarray(0, MAGIC.byteLength), 'bundle', {
    newer: 'unbundle it with the version of wn that made it, or a newer one',
    other: say`to make a bundle: ${wn('bundle', ['FILE'])}; to read a backup: ${wn('restore-backup', ['FILE', 'DIR'], { C: null })}`,
  });
  let at = MAGIC.byteLength;
  for (;;) {
    const read = readRecord(buffer, at, SYNC_FRAME_BYTES_MAX);
    if (read.ok) {
      yield read.payload;
      at = read.next;
      continue;
    }
    if (read.why === 'damaged') throw damaged(`it is damaged at byte ${offset + at}`);
    offset += at;
    const rest = buffer.subarray(at);
    at = 0;
    buffer = await readAtLeast(source, rest, RECORD_HEAD_BYTES + SYNC_FRAME_BYTES_MAX);
    if (buffer.byteLength > rest.byteLength) continue;
    if (rest.byteLength === 0) return;
    throw damaged(`it is cut short at byte ${offset + rest.byteLength}`);
  }
}

/** Reads until the buffer has `bytes` bytes or the input ends. */
export async function readAtLeast(
  source: AsyncIterator<Uint8Array>,
  buffer: Uint8Array,
  bytes: number,
): Promise<Uint8Array> {
  const parts = [buffer];
  for (let held = buffer.byteLength; held < bytes;) {
    const next = await source.next();
    if (next.done === true) break;
    parts.push(next.value);
    held += next.value.byteLength;
  }
  return concat(parts);
}

/** Checks a file's first line. Throws `unknown_format` for a newer version, else `invalid`. */
export function checkMagic(
  start: Uint8Array,
  kind: 'bundle' | 'backup',
  hints: Readonly<Record<'newer' | 'other', UserText>>,
): void {
  if (kind === 'backup' && equalBytes(start, PACKED_BACKUP_LINE)) return;
  for (let format = 1; format <= NEWEST_FORMAT; format++)
    if (equalBytes(start, magicLineOf(kind, format))) return;
  throw isOfKind(start, kind)
    ? new WnError('unknown_format', `this ${kind} has another version of the format`, {
        hint: hints.newer,
      })
    : new WnError('invalid', `this is not a ${kind}`, { hint: hints.other });
}

function damaged(why: string): WnError {
  return new WnError('damage', `the bundle can’t be read to its end: ${why}`);
}

/** Reads a bundle into a store, and checks the order of the frames and their digest. */
class Reader {
  readonly intake: FrameImporter;
  private readonly parts = new MessageAssemblers();
  private readonly haveReader = new HavePageAssembler();
  stage: 'opening' | 'have' | 'content' | 'done' = 'opening';
  private digest = INITIAL_DIGEST;

  constructor(private readonly target: BundleTarget) {
    this.intake = new FrameImporter(target);
  }

  async take(frame: Uint8Array): Promise<void> {
    const message = asDamage(() => decodeMessage(frame));
    if (message?.type === 'done' && this.stage === 'content') {
      await this.finish(message);
      return;
    }
    this.digest = extendDigest(this.digest, frame);
    if (message === null) return;
    if (this.stage === 'opening' && message.type === 'bundle') this.open(message.workspace);
    else if (this.stage === 'have' && message.type === 'have') this.checkBasis(message);
    else if (this.stage === 'content' && this.gather(message, frame)) await this.intake.settle();
    else throw damaged(`a record out of place: ${message.type}`);
    this.checkStored();
  }

  private gather(message: SyncMessage, { byteLength }: Uint8Array): boolean {
    return asDamage(() => this.intake.gather(message, this.parts, byteLength));
  }

  private open(workspace: string): void {
    if (workspace !== this.target.workspace) {
      throw new WnError('invalid', 'this bundle belongs to another workspace; nothing was changed');
    }
    this.stage = 'have';
  }

  private checkBasis(page: HaveMessage): void {
    const vector = asDamage(() => this.haveReader.add(page));
    if (vector === null) return;
    const { forks, allHeld } = compareWithStore(this.target, vector.delta);
    for (const log of forks) this.target.forks?.note(log);
    if (!allHeld) {
      throw new WnError(
        'condition_not_met',
        'this bundle builds on commits that are missing here',
        {
          hint: say`first unbundle the earlier bundle, or ask for one with everything: ${elsewhere(wn('bundle', ['FILE']))}`,
        },
      );
    }
    this.stage = 'content';
  }

  private checkStored(): void {
    const { added, pending, rejected, falseBlobs } = this.intake;
    if (falseBlobs > 0) throw damaged('a chunk in it doesn’t match its hash');
    if (rejected.length <= SYNC_REJECTED_MAX && pending <= PENDING_COMMITS_MAX) return;
    throw new WnError(
      'invalid',
      'too many commits in this bundle are invalid, or wait for others',
      {
        details: { added, pending, rejected: rejected.length },
      },
    );
  }

  private async finish(done: DoneMessage): Promise<void> {
    await this.intake.flush();
    this.checkStored();
    const same =
      !this.parts.runs.open &&
      done.commits === this.intake.commits &&
      done.blobs === this.intake.blobs &&
      equalBytes(done.digest, digestWithGreetings([MAGIC], this.digest));
    if (!same) throw damaged('its digest doesn’t match');
    this.stage = 'done';
  }
}

/** Turns `invalid` into `damage`, because a malformed message means a damaged file. */
function asDamage<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (hasCode(error, 'invalid')) throw damaged(error.message);
    throw error;
  }
}
