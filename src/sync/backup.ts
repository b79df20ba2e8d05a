/**
 * Backups: the configuration, followed by a bundle of everything that a copy holds. The device's
 * key isn't included. The caller handles files and creates the repository on restore.
 *
 *   backup = "wn-backup/p\n" record(JSON {config, joining}) bundle       (`bundle.ts`)
 */
import { utf8 } from '../core/bytes.js';
import { wn } from '../core/hints/commandLine.js';
import { hashHex } from '../core/model/crypto.js';
import { errorText, hasCode, WnError, safeAndNext } from '../core/errors.js';
import { encodeRecord, RECORD_HEAD_BYTES, readRecord } from '../core/model/frame.js';
import { PENDING_COMMITS_MAX, SYNC_FRAME_BYTES_MAX } from '../core/limits.js';
import { say } from '../core/phrase.js';
import { pendingCommitRuns } from '../repo/runs.js';
import { refuseLongMessages } from '../repo/upkeep/api.js';
import type { Replica } from '../repo/replica.js';
import {
  joinCredentialsToJson,
  parseConfig,
  parseJoinCredentials,
  readConfig,
  type Config,
  type JoinCredentials,
} from '../repo/config/api.js';
import {
  readAtLeast,
  importBundle,
  writeBundle,
  type BundleImportResult,
  type BundleTarget,
  checkMagic,
  PACKED_BACKUP_LINE,
} from './bundle.js';
import { ReplicaStore } from './replicaStore.js';
import type { BundleSource, AdvertisedLogHead, Chunk, CommitRun } from './session/store.js';
import { prependFrames } from '../core/channels.js';
import { countCommitsInRuns } from './session/pack.js';
import type { Deflate } from '../core/ports.js';
import { storedForms } from '../repo/blobs/api.js';

/** The part of a backup before the commits. */
export interface BackupHeader {
  readonly config: Config;
  /** Set for a device that has joined but not committed yet. */
  readonly joining: JoinCredentials | null;
}

/**
 * Writes everything that the copy holds at the time of the call, and the chunks in `fetched`. Others
 * may go on writing. Throws `too_large`.
 */
export async function* writeBackup(
  replica: Replica,
  fetched?: AsyncIterable<Chunk>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const config = await readConfig(replica.ports.storage);
  const { joining } = replica.author;
  const text = JSON.stringify({ config, joining: joining && joinCredentialsToJson(joining) });
  const head = utf8(text);
  if (head.byteLength > SYNC_FRAME_BYTES_MAX) {
    throw new WnError('too_large', 'the configuration is too large for a backup', {
      safe: 'nothing was written',
      hint: say`remove remotes that nobody needs: ${wn('remote remove', ['NAME'])}`,
    });
  }
  refuseLongMessages(replica);
  yield PACKED_BACKUP_LINE;
  yield encodeRecord(head);
  // Reads all logs at one moment, so that no commit is included without its predecessors.
  do replica.history.allLogs();
  while (replica.catchUp());
  const store = new ReplicaStore(replica);
  async function* chunks(): AsyncGenerator<Chunk> {
    // These come first, because their transfer may add lists of chunks to the copy.
    yield* fetched ?? [];
    yield* storedForms(replica.blobs, store.blobsSince([]));
  }
  yield* writeBundle(commitsOf(replica, store), [], chunks(), replica.ports.deflate);
}

/** Adapts a replica for a bundle that also has its pending commits, which a sync leaves out. */
function commitsOf(replica: Replica, store: ReplicaStore): BundleSource {
  return {
    workspace: store.workspace,
    strong: store.strong,
    readBlob: () => null,
    blobsSince: () => [],
    *since(have: readonly AdvertisedLogHead[]): Iterable<CommitRun> {
      yield* store.since(have);
      let commits = 0;
      for (const run of pendingCommitRuns(replica)) {
        commits += run.payloads.length;
        // A restore would refuse more pending commits than this. Their authors still have them.
        if (commits > PENDING_COMMITS_MAX) return;
        yield run;
      }
    },
  };
}

export interface Backup {
  readonly head: BackupHeader;
  readonly bundle: AsyncIterable<Uint8Array>;
}

/**
 * Throws `invalid` for a file that isn't a backup, `unknown_format` for a newer version, and
 * `damage`.
 */
export async function openBackup(chunks: AsyncIterable<Uint8Array>): Promise<Backup> {
  const source = chunks[Symbol.asyncIterator]();
  const start = PACKED_BACKUP_LINE.byteLength;
  const enough = start + RECORD_HEAD_BYTES + SYNC_FRAME_BYTES_MAX;
  const buffer = await readAtLeast(source, new Uint8Array(), enough);
  checkMagic(buffer.subarray(0, start), 'backup', {
    newer: safeAndNext(
      'nothing was written',
      'restore it with the version of wn that made it, or a newer one',
    ),
    other: safeAndNext(
      'nothing was written',
      say`to make a backup: ${wn('backup', ['FILE'])}; to read a bundle: ${wn('unbundle', ['FILE'])}`,
    ),
  });
  const record = readRecord(buffer, start, SYNC_FRAME_BYTES_MAX);
  if (!record.ok) throw damagedBackup();
  const head = parseHead(record.payload);
  return { head, bundle: prependFrames([buffer.subarray(record.next)], source) };
}

/** Reads a whole backup without storing anything. Throws the same errors as `openBackup`. */
export async function checkBackup(
  chunks: AsyncIterable<Uint8Array>,
  deflate: Deflate,
): Promise<BackupHeader> {
  const { head, bundle } = await openBackup(chunks);
  await importBackupBundle(bundle, nowhere(head.config.workspace), deflate);
  return head;
}

/** Stores the sound commits and the chunks. Throws `damage`. */
export async function importBackupBundle(
  bundle: AsyncIterable<Uint8Array>,
  target: BundleTarget,
  deflate: Deflate,
): Promise<BundleImportResult> {
  try {
    return await importBundle(bundle, target, { deflate });
  } catch (error) {
    throw hasCode(error, 'damage', 'invalid') ? damagedBackup(error) : error;
  }
}

/** A target that verifies and counts, but stores nothing. Without its bases, only the digest checks a form. */
function nowhere(workspace: string): BundleTarget {
  return {
    workspace,
    headsAt: () => [],
    ingest: async (runs) => ({
      added: countCommitsInRuns(runs),
      pending: 0,
      rejected: [],
      forks: 0,
    }),
    writeBlobs: async (chunks) =>
      chunks.filter(({ hash, bytes, isForm }) => !isForm && hashHex('wn/blob/1', bytes) !== hash)
        .length,
  };
}

function parseHead(payload: Uint8Array): BackupHeader {
  try {
    const { config, joining } = JSON.parse(Buffer.from(payload).toString('utf8')) as {
      readonly config: object;
      readonly joining: object | null;
    };
    const parsed = parseConfig(config);
    if (parsed !== null)
      return { config: parsed, joining: joining && parseJoinCredentials(joining) };
  } catch (error) {
    throw damagedBackup(error);
  }
  throw damagedBackup();
}

function damagedBackup(cause?: unknown): WnError {
  return new WnError('damage', 'this backup is damaged or cut short', {
    safe: 'nothing was restored',
    hint: 'copy the file again, or use an older backup',
    ...(cause === undefined ? {} : { cause, details: { why: errorText(cause) } }),
  });
}
