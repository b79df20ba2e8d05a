/**
 * Tells users which of their deletes and renames other people's work undid, with the command that
 * repeats them, and which of their edits wait. Commands report each one once; `wn conflicts` lists it until it is resolved.
 */
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { overriddenOwnChanges, type OverriddenChange } from '../../tree/conflicts/overridden.js';
import { whyDeleteIgnored } from '../../tree/fields/owned.js';
import { baseName, joinPath, parentPath } from '../../tree/paths/names.js';
import type { Repository } from '../workspace/repository.js';
import { authorship, deviceNameOrShortKey } from './authorship.js';
import { readConflictTally } from '../../tree/conflicts/conflictTally.js';

export interface OverriddenChangeResult {
  readonly path: string;
  readonly kind: OverriddenChange['kind'];
  /** The path that this copy deleted, or the new path that it chose. */
  readonly wanted: string;
  /** The author of the work that prevailed. */
  readonly by: string;
  readonly byName: string | null;
  /** The command that repeats the delete or rename, or that shows or restores the waiting edits. */
  readonly hint: UserText;
}

const TOLD = 'tree/told';

export async function untoldOverrides(
  repository: Repository,
): Promise<readonly OverriddenChangeResult[]> {
  if (readConflictTally(repository.replica) !== null) return [];
  const all = overriddenOwnChanges(repository.replica);
  const reported = all.length > 0 ? await readReported(repository.replica.ports.storage) : null;
  return all
    .filter((each) => !reported?.has(nameOf(each)))
    .map((each) => overriddenResult(repository, each));
}

export async function markOverridesTold(
  { replica }: Repository,
  told: readonly OverriddenChangeResult[],
): Promise<void> {
  const { storage } = replica.ports;
  const [reported, paths] = [await readReported(storage), new Set(told.map(({ path }) => path))];
  const all = overriddenOwnChanges(replica).filter(
    (each) => paths.has(each.path) || reported.has(nameOf(each)),
  );
  await storage.replace(TOLD, encodeRecord(encodeCanonical(all.map(nameOf))));
}

/** All overridden deletes and renames that are unresolved, whether reported or not. */
export function listOverriddenChanges(repository: Repository): readonly OverriddenChangeResult[] {
  return overriddenOwnChanges(repository.replica).map((each) => overriddenResult(repository, each));
}

/** The change's `hint` completes this. */
export function overriddenText({ path, kind, wanted, by, byName }: OverriddenChangeResult): string {
  const who = deviceNameOrShortKey(by, byName);
  const stays =
    wanted === path ? `${path} stays: ${who} changed` : `${wanted} stays, as ${path}: ${who} moved`;
  return {
    delete: `${stays} it while you deleted it; to delete it anyway`,
    move: `${path}: ${who} moved it there, you to ${wanted}; to use your path instead`,
    name: `${wanted}: ${who} made a file of that name, too; yours is ${path}; to rename it`,
    waiting: `${path} has the version of ${who}; your changes wait until its conflicts are resolved`,
    lacking: `${path} still lacks changes by ${who}, which waited behind a conflict; to take or drop them`,
    deletedWaiting: `${path} was deleted while changes by ${who} waited; to bring it back with them`,
  }[kind];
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
  repository: Repository,
  { node, kind, path, wanted, by, author }: OverriddenChange,
): OverriddenChangeResult {
  const { replica } = repository;
  const file = workspacePath(path);
  const strong = whyDeleteIgnored(replica.view.record(node).strong) !== null;
  const hint = {
    delete: wn('rm', [file], { strong }),
    move: moveCommand(path, wanted),
    name: wn('mv', [file, asTyped('NEW-NAME')]),
    waiting: wn('conflicts', [file]),
    lacking: wn('conflicts', [file]),
    deletedWaiting: wn('conflicts', [file], { resolve: 'theirs' }),
  }[kind];
  const { by: device, byName } = authorship(replica, by, author);
  return { path, kind, wanted, by: device, byName, hint };
}

/** After two folders were moved into each other, the inner one must first come out again. */
function moveCommand(path: string, wanted: string): UserText {
  const move = (from: string, to: string) => wn('mv', [workspacePath(from), workspacePath(to)]);
  if (!wanted.startsWith(`${path}/`)) return move(path, wanted);
  const inner = parentPath(wanted);
  const outside = joinPath(parentPath(path), baseName(inner));
  return say`${move(inner, outside)} && ${move(path, joinPath(outside, baseName(wanted)))}`;
}
