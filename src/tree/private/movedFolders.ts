/**
 * Finds the ignored or encrypted paths that the user's move of a folder has taken away from their
 * rule. A rule such as `/site/keys` stops matching when `site` gets another name, and nobody meant to
 * sync them.
 */
import { orNull } from '../../core/errors.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import { lostEncryptionTest } from '../scan/gitAttributes.js';
import { inodeAt } from '../scan/inodeAt.js';
import { IgnoreRules } from '../scan/ignore.js';
import type { DetectedMoves } from '../scan/moves.js';
import { readRuleFile } from '../scan/ruleFiles.js';
import type { ScanResult } from '../scan/scan.js';
import type { ChangeSelection } from '../scan/selection.js';
import { readPrivateRecord, type KeptPath } from './record.js';
import { type ReviewInput } from './review.js';
import { RuleVersion } from './ruleVersions.js';

/** A path that the user has named isn't among them. */
export function exposedByMoves(
  input: ReviewInput,
  { added }: ScanResult,
  moves: DetectedMoves,
  { under, named }: ChangeSelection,
): readonly KeptPath[] {
  const { dir, state } = input;
  const origins = formerFolderPaths(input, added, moves);
  if (origins.size === 0) return [];
  const rules = rulesBeforeMoves(input, origins);
  const losesEncryption = lostEncryptionTest(dir);
  const exposed: KeptPath[] = [];
  // A scan lists a folder before its content.
  for (const item of added) {
    const { path, type } = item;
    const folder = origins.get(parentPath(path));
    if (folder === undefined || (named === true && under?.includes(path) === true)) continue;
    const former = joinPath(folder, baseName(path));
    const entry = state.entries.get(former);
    const isNew = entry === undefined && !moves.moved.has(path);
    const wasEncrypted = isNew && type === 'file' && losesEncryption(former, path);
    const wasPrivate =
      entry === undefined
        ? isNew && rules.ignores(former, type === 'folder')
        : type !== 'folder' && item.hash !== entry.hash && rules.isUnsynced(entry);
    if (wasEncrypted) exposed.push({ path, ...inodeAt(dir, path), wasEncrypted });
    else if (wasPrivate) exposed.push({ path, ...inodeAt(dir, path) });
    else if (type === 'folder' && !origins.has(path)) origins.set(path, former);
  }
  return exposed;
}

/** Maps the new path of each moved folder to its old one. */
function formerFolderPaths(
  { state: { entries } }: ReviewInput,
  added: ScanResult['added'],
  { moved }: DetectedMoves,
): Map<string, string> {
  const origins = new Map<string, string>();
  const unpaired = new Map<string, string>();
  for (const { path, type, stat } of added) {
    if (type !== 'folder') continue;
    const from = moved.get(path);
    if (from !== undefined) origins.set(path, from.path);
    else if (stat.birthtimeMs > 0) unpaired.set(`${stat.ino} ${stat.birthtimeMs}`, path);
  }
  if (unpaired.size === 0) return origins;
  // A folder that lost most of its files isn't among the moves. Nor is one whose old path wasn't scanned.
  for (const number of entries.folderNumbers()) {
    const { path, stamp } = entries.at(number);
    const to = stamp === null ? undefined : unpaired.get(`${stamp.ino} ${stamp.birthtimeMs}`);
    if (to !== undefined) origins.set(to, path);
  }
  return origins;
}

/** Today's ignore files at their old paths. One that has gone with its folder still counts. */
function rulesBeforeMoves(
  { replica, dir }: ReviewInput,
  origins: ReadonlyMap<string, string>,
): RuleVersion {
  const known = new Map(readPrivateRecord(replica.ports.storage).rules?.texts);
  const destinations = new Map([...origins].map(([to, from]) => [from, to]));
  const whereNow = (path: string): string =>
    path === ''
      ? path
      : (destinations.get(path) ?? joinPath(whereNow(parentPath(path)), baseName(path)));
  const read = (path: string): string | undefined => {
    const file = whereNow(path);
    const hasFolder = orNull(() => dir.stat(parentPath(file))) !== null;
    return hasFolder ? orNull(() => readRuleFile(dir, file))?.text : known.get(path);
  };
  const root = (): IgnoreRules =>
    IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, dir.outerRules());
  return new RuleVersion(dir, read, root);
}
