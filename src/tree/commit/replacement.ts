/**
 * Notices that a file keeps its worknode, but may be another document now: it was rewritten, or
 * another file was copied over it. A new worknode would cut off its history, claims and links for a
 * mere guess. So the commit only marks the worknode, and `wn conflicts` lists concurrent edits.
 */
import { orNull, unlessDamaged } from '../../core/errors.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import type { OpSink } from '../../repo/draft.js';
import { REPLACEMENT } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { registerOverwriteOp } from '../fields/fieldOps.js';
import { hasSeveralLines, isAnotherDocument, keepsLines } from '../identity/likeness.js';
import { isWrittenInPlace } from '../identity/inodes.js';
import { isSideName } from '../identity/matching.js';
import type { Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { textOfEntry } from '../text/editedBase.js';
import { textOnDisk } from '../text/fileBytes.js';
import { bodyText } from '../text/readFile.js';
import { textWithFields } from '../text/renderFile.js';
import type { MixingTest } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import { findChanges } from './findChanges.js';

type Places = Pick<WritePlanInput, 'replica' | 'dir' | 'state' | 'schema'>;

/** An edit in place that keeps this share of the lines isn't worth a scan. */
const SMALL_EDIT_SHARE = 0.9;

export class ReplacementFinder {
  private originals: ReadonlyMap<string, readonly TreeEntry[]> | undefined;

  constructor(
    private readonly places: Places,
    private readonly findings: Findings,
  ) {}

  /** Adds the mark, if the change of the text from `before` to `saved` needs one. */
  mark(
    draft: OpSink,
    from: TreeEntry | null,
    item: ScannedItem,
    before: string,
    saved: string,
  ): void {
    const { replica } = this.places;
    // A right for certain fields allows the mark no more than the op with the files' times.
    if (from?.base == null || !replica.author.mayNameTimes) return;
    const { node } = from;
    const add = (value: boolean | undefined): void =>
      draft.add(registerOverwriteOp(replica, node, [ATTRIBUTE.replaced], value));
    if (this.isRewrite(from, item, before, saved) || this.isCopy(item, before, saved)) {
      const isAlone = replica.view.record(node).touches.size < 2 && isUpToDate(replica, from);
      const hadSeen = isAlone || textWithFields(replica, node, item.path) === before;
      add(hadSeen ? REPLACEMENT.plain : REPLACEMENT.overChange);
    } else if (wasReplacedSince(replica, from, before)) add(REPLACEMENT.editOfReplaced);
  }

  isRewrite(from: TreeEntry, { path, stat }: ScannedItem, before: string, saved: string): boolean {
    if (!this.isDocument(path, saved)) return false;
    if (this.findings.moves.doubtful.has(path)) return true;
    // People change a single line into another all the time.
    const isOneLine = !hasSeveralLines(before) && isWrittenInPlace(from, stat);
    return !isOneLine && isAnotherDocument(path, before, saved);
  }

  /** An edit can also make two files equal by chance, so this is no reason for a change to wait. */
  private isCopy(item: ScannedItem, before: string, saved: string): boolean {
    if (!this.isDocument(item.path, saved)) return false;
    if (this.originalsOf(item).every(({ path }) => isSideName(path, item.path))) return false;
    // Two counters reach the same number all the time, and two short tasks the same fields.
    const wordingOf = (text: string): string => bodyText(item.path, text).replace(/\d+/g, '0');
    return wordingOf(before) !== wordingOf(saved);
  }

  /** A log is never about one thing, and an emptied file has no other content yet. */
  private isDocument(path: string, saved: string): boolean {
    return !this.places.schema.isLog(path) && /\S/.test(saved);
  }

  /** The recorded files with the bytes that this one has now. */
  private originalsOf({ hash }: ScannedItem): readonly TreeEntry[] {
    if (this.originals === undefined) {
      const { found, moves } = this.findings;
      const moved = found.added.filter(({ path }) => moves.moved.has(path));
      const hashes = new Set([...found.modified, ...moved].map((item) => item.hash));
      this.originals = Map.groupBy(
        this.places.state.entries.withHashes(hashes),
        (entry) => entry.hash,
      );
    }
    return this.originals.get(hash) ?? [];
  }
}

/** Whether a replacement has arrived that the file on disk, with the text `before`, doesn't have. */
function wasReplacedSince(replica: Replica, entry: TreeEntry, before: string): boolean {
  const { node, path } = entry;
  const { entries } = fieldState(replica.view.record(node).fields, [ATTRIBUTE.replaced], register);
  return entries.length > 0 && isAnotherDocument(path, before, textWithFields(replica, node, path));
}

/**
 * Returns a test for an edited file that an incoming change is about to be merged into. It is true
 * if one of the two is another document than the recorded one. The change then waits for the commit,
 * which sorts them out. The test may scan the workspace, once.
 */
export function mixingTest(places: Places): MixingTest {
  const { replica, dir, state } = places;
  let findings: Findings | undefined;
  return (known, seen, to, arriving) => {
    const { path, node } = known;
    if (seen?.is !== 'edited' || seen.file.hash === known.hash || arriving.type !== 'file')
      return false;
    if (to === path && [known.hash, seen.file.hash].includes(arriving.hash)) return false;
    const stat = dir.stat(path);
    if (stat === null || replica.view.record(node).strong !== null) return false;
    const before = unlessDamaged(() => textOfEntry(replica, known));
    const saved = before === null ? null : orNull(() => textOnDisk(dir, path));
    const isText = before !== null && saved !== null;
    if (isText && wasReplacedSince(replica, known, before)) return true;
    const isSmallEdit = isText && keepsLines(path, before, saved.text, SMALL_EDIT_SHARE);
    if (isSmallEdit && isWrittenInPlace(known, stat)) return false;
    findings ??= findChanges({ replica, dir, state }, {});
    if (findings.found.vanished.some((entry) => entry.path === path)) return true;
    const item = findings.found.modified.find((each) => each.path === path);
    const finder = new ReplacementFinder(places, findings);
    return isText && item !== undefined && finder.isRewrite(known, item, before, saved.text);
  };
}
