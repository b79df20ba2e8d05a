/**
 * Tells users which of their deletes and renames other people's work undid, with the command that
 * repeats them, and which of their edits wait. Commands report each one once; `wn conflicts` lists it until it is resolved.
 */
import { join } from 'node:path';
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { overriddenOwnChanges, type OverriddenChange } from '../../tree/conflicts/overridden.js';
import { whyDeleteIgnored } from '../../tree/fields/owned.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { authorship } from './authorship.js';
import { relativeWithSlashes } from '../../node/disk/nativePaths.js';

export interface OverriddenChangeResult {
  readonly path: string;
  readonly kind: OverriddenChange['kind'];
  /** The path that this copy deleted, or the new path that it chose. */
  readonly wanted: string;
  /** The author of the work that prevailed. */
  readonly by: string;
  readonly byName: string | null;
  /** The command that repeats the delete or rename, or that shows or restores the waiting edits. */
  readonly hint: string;
}

const TOLD = 'tree/told';
/**
 * Returns the overridden deletes and renames that no command has reported yet, and records them as
 * reported.
 */
export async function takeUnreportedOverrides(
  context: Context,
  repository: Repository,
): Promise<readonly OverriddenChangeResult[]> {
  const { storage } = repository.replica.ports;
  const all = overriddenOwnChanges(repository.replica);
  if (all.length === 0) return [];
  const reported = await readReported(storage);
  const fresh = all.filter((each) => !reported.has(nameOf(each)));
  if (fresh.length === 0) return [];
  await storage.replace(TOLD, encodeRecord(encodeCanonical(all.map(nameOf))));
  return fresh.map((each) => overriddenResult(context, repository, each));
}

/** All overridden deletes and renames that are unresolved, whether reported or not. */
export function listOverriddenChanges(
  context: Context,
  repository: Repository,
): readonly OverriddenChangeResult[] {
  return overriddenOwnChanges(repository.replica).map((each) =>
    overriddenResult(context, repository, each),
  );
}

function nameOf({ node, at }: OverriddenChange): string {
  return `${node} ${at}`;
}

/** Returns an empty set if the record is damaged: those changes are then reported a second time. */
async function readReported(storage: Storage): Promise<ReadonlySet<string>> {
  const bytes = await storage.read(TOLD);
  const read = bytes === null ? null : readRecord(bytes, 0, TREE_RECORD_BYTES_MAX);
  if (read?.ok !== true) return new Set();
  return new Set(asArray(decodeCanonical(read.payload, TREE_RECORD_BYTES_MAX), 'told').map(String));
}

function overriddenResult(
  context: Context,
  { location, replica }: Repository,
  { node, kind, path, wanted, by, author }: OverriddenChange,
): OverriddenChangeResult {
  const here = (at: string): string =>
    pathAsShellArgument(relativeWithSlashes(context.cwd, join(location.root, at)));
  const level = whyDeleteIgnored(replica.view.record(node).strong) === null ? '' : ' --strong';
  const hint = {
    delete: `wn rm ${here(path)}${level}`,
    move: `wn mv ${here(path)} ${here(wanted)}`,
    name: `wn mv ${here(path)} NEW-NAME`,
    waiting: `wn conflicts ${here(path)}`,
    lacking: `wn conflicts ${here(path)}`,
    deletedWaiting: `wn conflicts ${here(path)} --resolve theirs`,
  }[kind];
  const { by: device, byName } = authorship(replica, by, author);
  return { path, kind, wanted, by: device, byName, hint };
}
