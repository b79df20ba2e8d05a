/** Decides what a browser keeps for use without a network, and tells it what has changed. */
import { memoize } from '../../core/collections.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { Schema } from '../../tree/fields/schema.js';
import { parentPath } from '../../tree/paths/names.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { isPrivateNode } from '../../tree/text/renderFile.js';
import type { Repository } from '../../app/workspace/repository.js';
import { bucketOf, COPY_BUCKETS } from '../common/copyBuckets.js';
import { CardReader, loadEmptyBoards } from './board.js';
import { readCard } from './card.js';
import { claimOnCard } from './cardClaims.js';
import { toCardConflict } from './conflicts.js';
import type * as copy from './copyTypes.js';
import { formFields } from './fieldInfo.js';
import { isTask, shortDigest, type FileSummary } from './fileSummary.js';
import type { WorkspaceInfo } from './types.js';

const COPY_LIMITS = { files: 20_000, fileChars: 500_000, totalChars: 50_000_000 };
/** One response, during which no commit can be made. */
const RESPONSE_LIMITS = { files: 200, chars: 1_000_000 };

interface PlannedFile {
  readonly file: FileSummary;
  readonly leftOut: copy.CopiedSummary['leftOut'];
}

interface CopyPlan {
  /** By the ids of the files. */
  readonly files: ReadonlyMap<string, PlannedFile>;
  readonly leftOut: copy.CopyOverview['leftOut'];
}

/** One for each state of the catalog. */
const plans = new WeakMap<readonly FileSummary[], CopyPlan>();

/** True if the file, or a folder above it, is private. */
export function isInPrivatePlace({ view }: Replica, path: string): boolean {
  for (let at = path; at !== ''; at = parentPath(at)) {
    const node = view.entry(at)?.node;
    if (node !== undefined && isPrivateNode(view, node)) return true;
  }
  return false;
}

/** Cards come first, then notes, then other files. Among those, short texts come first. */
function planCopy(replica: Replica, schema: Schema, all: readonly FileSummary[]): CopyPlan {
  const isPrivateFolder = memoize(all.length + 1, (path: string) =>
    isInPrivatePlace(replica, path),
  );
  const isPrivate = (file: FileSummary): boolean =>
    file.isPrivate || isPrivateFolder(parentPath(file.entry.path));
  // With a umask of 077 every file is private, which then says nothing about any of them.
  const heedsPrivacy = !all.every(isPrivate);
  const ranked = all
    .map((file) => ({
      file,
      rank: isTask(schema, file) ? 0 : supportsFields(file.entry.path) ? 1 : 2,
    }))
    .sort((a, b) => a.rank - b.rank || a.file.textChars - b.file.textChars);
  const files = new Map<string, PlannedFile>();
  const counts = { private: 0, overLimit: Math.max(0, all.length - COPY_LIMITS.files) };
  let charsLeft = COPY_LIMITS.totalChars;
  for (const { file } of ranked.slice(0, COPY_LIMITS.files)) {
    const fits = file.textChars <= Math.min(charsLeft, COPY_LIMITS.fileChars);
    const leftOut = heedsPrivacy && isPrivate(file) ? 'private' : fits ? undefined : 'overLimit';
    if (leftOut === undefined) charsLeft -= file.textChars;
    else counts[leftOut] += 1;
    files.set(showId(file.entry.node), { file, leftOut });
  }
  return { files, leftOut: counts };
}

/** Use it within one `live.read`. */
export class CopyReader {
  private readonly schema: Schema;
  private readonly cards: CardReader;
  private readonly plan: CopyPlan;
  private readonly mayEditAll: boolean;
  /** For each type of `wn.yaml`, what it declares. */
  private readonly declarations = new Map<unknown, string>();

  constructor(
    private readonly repository: Repository,
    private readonly all: readonly FileSummary[],
  ) {
    const { replica, work } = repository;
    this.schema = work.schemaInForce();
    this.cards = new CardReader(replica, this.schema, (node) => {
      const planned = this.plan.files.get(showId(node));
      return planned?.leftOut === 'private' ? undefined : planned?.file.title;
    });
    this.plan = plans.getOrInsertComputed(all, () => planCopy(replica, this.schema, all));
    this.mayEditAll = replica.author.may(['write'], [replica.root]);
  }

  index(known: copy.CopyIndexRequest, workspace: WorkspaceInfo): copy.CopyIndex {
    const stamps = Array.from({ length: COPY_BUCKETS }, (): [string, string][] => []);
    for (const [id, planned] of this.plan.files)
      stamps[bucketOf(id)]?.push([id, this.summary(planned).stamp]);
    const buckets = stamps
      .map((list, number) => ({
        number,
        digest: list.length === 0 ? '' : shortDigest(list.map(String).sort().join()),
        stamps: Object.fromEntries(list),
      }))
      .filter(({ number, digest }) => digest !== (known.buckets[number] ?? ''));
    // The columns would show the values of private cards.
    const shown = [...this.plan.files.values()].filter(({ leftOut }) => leftOut !== 'private');
    const boards = loadEmptyBoards(
      this.schema,
      shown.length === this.all.length ? this.all : shown.map(({ file }) => file),
    );
    const overview = { workspace, boards, leftOut: this.plan.leftOut };
    const digest = shortDigest(JSON.stringify(overview));
    return {
      purges: this.repository.replica.purges.all.length,
      ...(digest !== known.overview && { overview: { digest, ...overview } }),
      buckets,
    };
  }

  files(ids: readonly string[]): copy.CopiedFiles {
    const found: (copy.CopiedFile | null)[] = [];
    let chars = 0;
    for (const id of ids.slice(0, RESPONSE_LIMITS.files)) {
      if (chars > RESPONSE_LIMITS.chars) break;
      const planned = this.plan.files.get(id);
      // The file may have been deleted since the catalog was read.
      const isThere = planned && this.repository.replica.view.entryOf(planned.file.entry.node);
      if (!isThere) {
        found.push(null);
        continue;
      }
      const isKept = planned.leftOut === undefined;
      const card = isKept ? readCard(this.repository, this.cards, planned.file) : null;
      chars += card?.body?.length ?? 0;
      found.push({ summary: this.summary(planned), card });
    }
    return found;
  }

  private summary({ file, leftOut }: PlannedFile): copy.CopiedSummary {
    const { node, path, name } = file.entry;
    if (leftOut === 'private') {
      const stamp = shortDigest(path);
      const nothing = { title: name, fields: {}, order: '', isTask: false };
      return { id: showId(node), path, ...nothing, leftOut, stamp };
    }
    const { replica } = this.repository;
    const type = this.schema.typeOf(path);
    const declared = [...(type?.fields ?? [])].filter(([, { strong }]) => strong === true);
    const strongFields = [...new Set([...declared.map(([field]) => field), ...file.ownedFields])];
    const summary = {
      ...this.cards.summarise(file),
      isTask: isTask(this.schema, file),
      ...(strongFields.length > 0 && { strongFields }),
      ...(leftOut !== undefined && { leftOut }),
    };
    const digestOfType = (): string =>
      shortDigest(JSON.stringify(formFields(this.schema, path, new Map())));
    const rest = [
      file.digest,
      this.declarations.getOrInsertComputed(type, digestOfType),
      this.mayEditAll || replica.author.may(['write'], [node]),
      summary.claimedBy && claimOnCard(this.repository, file.entry),
      this.cards.conflictsOf(node).map((conflict) => toCardConflict(replica, conflict)),
    ];
    return { ...summary, stamp: shortDigest(JSON.stringify([summary, rest])) };
  }
}
