/** The scan of a commit or a status: it leaves out all that stays on this device without a rule. */
import { orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { baseName, parentPath, overlapsPathFilter } from '../paths/names.js';
import type { CopySettings } from '../scan/allowedSecrets.js';
import { inodeAt } from '../scan/inodeAt.js';
import { IGNORE_FILES, readRuleFile } from '../scan/ruleFiles.js';
import { restrictedTest } from '../scan/restricted.js';
import { scan, type ScanOptions, type ScanResult } from '../scan/scan.js';
import type { ChangeSelection } from '../scan/selection.js';
import {
  keptNewPathTest,
  keptNodes,
  readPrivateRecord,
  wereSeenAsWritten,
  type KeptPath,
  type KnownRules,
  type PrivateRecord,
} from './record.js';
import { isEdited, review, type ReviewInput } from './review.js';
import { withoutUnknownRules } from './unknownRules.js';

export interface PrivateScan {
  readonly found: ScanResult;
  /** A commit must store this before anything else. */
  readonly record: PrivateRecord;
}

/** `exposed` are further paths to keep, which an earlier scan has found. */
export function scanWithoutPrivate(
  input: ReviewInput & { readonly replica: CopySettings },
  selection: ChangeSelection,
  options: ScanOptions,
  exposed: readonly KeptPath[],
): PrivateScan {
  const { replica, dir, state } = input;
  const released =
    selection.named === true && selection.force === true ? (selection.under ?? []) : [];
  const scanWith = ({ kept }: PrivateRecord): ScanResult =>
    scan(dir, state, {
      ...options,
      forced: new Set(released),
      ...(released.length > 0 && { isRestricted: restrictedTest(dir, replica) }),
      isKept: keptUnlessReleased(kept, released),
    });
  const stored = readPrivateRecord(replica.ports.storage);
  const known: PrivateRecord = { ...stored, kept: [...stored.kept, ...exposed] };
  let [record, found] = [known, scanWith(known)];
  if (haveRulesChanged(dir, known.rules, found, options.under) || isStale(input, known, found)) {
    record = review(input, known);
    if (record.kept.length + known.kept.length > 0) found = scanWith(record);
  }
  const kept = record.kept.filter(({ path }) => !released.includes(path));
  const nodes = keptNodes(kept);
  const modified = found.modified.filter(
    ({ path }) => nodes.size === 0 || !nodes.has(state.entries.get(path)?.node ?? ''),
  );
  found = withoutUnknownRules({ ...found, modified }, released);
  return { found, record: { ...record, kept } };
}

/** A path in a kept folder can be released, too. A folder above a kept path releases nothing. */
function keptUnlessReleased(
  kept: readonly KeptPath[],
  released: readonly string[],
): (path: string) => boolean {
  const isKept = keptNewPathTest(kept);
  const freed = released.filter(isKept);
  return (path) => isKept(path) && !overlapsPathFilter(path, freed);
}

function haveRulesChanged(
  dir: WorkDir,
  known: KnownRules | null,
  { rules: { texts, unreadable }, outerRules }: ScanResult,
  under?: readonly string[],
): boolean {
  if (known === null) return texts.size + outerRules.length > 0;
  if (wereSeenAsWritten(known)) return true;
  if (JSON.stringify(outerRules) !== JSON.stringify(known.outer)) return true;
  if (known.caseInsensitive !== dir.rulesIgnoreCase()) return true;
  const old = new Map(known.texts);
  if ([...texts].some(([path, text]) => old.get(path) !== text)) return true;
  return known.texts.some(([path, text]) => {
    const applies = overlapsPathFilter(parentPath(path), under);
    if (texts.has(path) || unreadable.has(path) || !applies) return false;
    const isIncluded = !IGNORE_FILES.includes(baseName(path));
    return !isIncluded && (orNull(() => readRuleFile(dir, path)) ?? { text }).text !== text;
  });
}

/** Whether a kept path has come, gone, moved or been committed since the last review. */
function isStale({ dir, state }: ReviewInput, { kept }: PrivateRecord, found: ScanResult): boolean {
  const edited = new Set(found.modified.map(({ path }) => path));
  return kept.some(({ path, node, inode, pin, isByUpgrade }) => {
    if (pin !== undefined || inodeAt(dir, path).inode !== inode) return true;
    const entry = state.entries.get(path);
    if (entry === undefined || inode === undefined) return node !== undefined;
    if (entry.node !== node) return true;
    return isByUpgrade !== true && !edited.has(path) && !isEdited(dir, entry);
  });
}
