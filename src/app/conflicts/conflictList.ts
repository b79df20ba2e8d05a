/** The one list of conflicts: joins its four sources, and passes an answer to the right one. */
import { nonEmpty } from '../../core/collections.js';
import type { HeldPath } from '../../tree/paths/holds.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { markShown } from '../../tree/conflicts/decideDisputes.js';
import { LostSaveError } from '../../tree/commit/lostRace.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { FILE_MESSAGES } from '../../tree/paths/fileMessages.js';
import { newNonce } from '../group/requests/requests.js';
import { commitResult } from '../results/committed.js';
import { withMemberNames, type ConflictResult } from '../results/conflict.js';
import {
  compareKeys,
  sortedPage,
  type Page,
  type SortKey,
  type PageOptions,
} from '../results/paging.js';
import type { StaleSaveResult } from '../results/staleSave.js';
import { committerOf } from '../strong/commitLevel.js';
import { addSavesToDraft } from '../strong/savedEdits.js';
import {
  selectsAll,
  type ConflictRequest,
  type ConflictSource,
  type SourceConflict,
  type ResolvedResult,
} from './conflictSource.js';
import { parseAnswer, placeOfValue } from './parseAnswer.js';
import { LOST_RACES } from './raceSource.js';
import { STALE_SAVES, TYPED_OVER } from './saveSources.js';
import { SHARED_CONFLICTS, joinSharedNotes } from './sharedSource.js';
import { showDevice } from '../../core/model/ids.js';
import { notice } from '../workspace/context.js';
import { mineAgainstOwnChange } from './presentState.js';

export interface ConflictPage extends Page<ConflictResult> {
  /** Conflicts that an automatic commit has closed. Only on the last page, and absent if empty. */
  readonly typedOver?: readonly ConflictResult[];
  /** Saves that lacked received changes. Only on the last page, and absent if empty. */
  readonly staleSaves?: readonly StaleSaveResult[];
  /** Why commits leave out the one file that was asked for. Only if nothing else is listed. */
  readonly held?: HeldPath;
}

/** The disputes on the page count as shown from now on. */
export async function pageOfConflicts(
  request: ConflictRequest,
  paging: PageOptions,
  namesMembers: boolean,
): Promise<ConflictPage> {
  const { own, replica } = request.repository;
  const races = await LOST_RACES.list(request);
  const open = [...(await SHARED_CONFLICTS.list(request)), ...races];
  // Paging needs one order across both sources. Within a file, a page keeps their own order.
  open.sort((a, b) => compareKeys([a.result.path], [b.result.path]));
  const keys = uniqueKeys(open);
  const found = sortedPage(open, (each) => keys.get(each)!, paging);
  const onPage = new Set(found.items);
  const disputes = races.filter((each) => onPage.has(each)).map(({ dispute }) => dispute);
  // A copy that can't be written just now can still list its disputes.
  await markShown(own, disputes).catch(rethrowIfBug);
  const shown = ({ result }: SourceConflict<ConflictResult>): ConflictResult =>
    namesMembers ? withMemberNames(replica, result) : result;
  const page = { ...found, items: open.filter((each) => onPage.has(each)).map(shown) };
  if (page.next !== null) return page;
  const typedOver = (await TYPED_OVER.list(request)).map(shown);
  const staleSaves = (await STALE_SAVES.list(request)).map(({ save }) => save);
  const { path } = request;
  const isEmpty = open.length + typedOver.length + staleSaves.length === 0;
  const isFile = isEmpty && orNull(() => own.dir.stat(path))?.kind === 'file';
  const held = isFile && (await own.status([path])).refused.find((each) => each.path === path);
  return { ...page, ...nonEmpty({ typedOver, staleSaves }), ...(held && { held }) };
}

/** A cursor would skip the second of two conflicts in one line, so repeated keys get a number. */
function uniqueKeys(all: readonly SourceConflict<ConflictResult>[]): ReadonlyMap<unknown, SortKey> {
  const keys = new Map<unknown, SortKey>();
  for (const alike of Map.groupBy(all, (each) => JSON.stringify(keyOf(each))).values())
    for (const [at, each] of alike.entries())
      keys.set(each, at === 0 ? keyOf(each) : [...keyOf(each), String(at).padStart(10, '0')]);
  return keys;
}

function keyOf({ result }: SourceConflict<ConflictResult>): SortKey {
  const { path, kind, field, place, late } = result;
  const number =
    place?.line.toString().padStart(10, '0') ?? late?.token.toString().padStart(16, '0');
  return [path, kind, field ?? number ?? ''];
}

/** `where` says where a typed value was written. Throws `not_found` if the path has no conflict. */
export async function answerConflicts(
  request: ConflictRequest,
  word: string,
  takesSecrets = false,
): Promise<{ readonly result: ResolvedResult; readonly where: string | null }> {
  const [source, listed] = await firstSourceAt(request);
  const isAboutNames =
    source === SHARED_CONFLICTS && listed.some(({ result }) => result.kind === 'name');
  if (word === 'join' && isAboutNames && !request.flags.literal)
    return { result: await joinSharedNotes(request), where: null };
  const parsed = await parseAnswer(request, listed, word);
  const answer = parsed.take === 'value' ? { ...parsed, takesSecrets } : parsed;
  const kept =
    source !== LOST_RACES && answer.take === 'mine' ? await keepLostSaves(request) : null;
  const result = kept ?? (await source.choose(request, listed, answer));
  const conflicts = source === SHARED_CONFLICTS && answer.take === 'mine' ? listed : [];
  const surprise = mineAgainstOwnChange(
    conflicts.map((each) => each.result as ConflictResult),
    showDevice(request.repository.replica.device),
  );
  if (surprise !== null && !request.context.json) await notice(request.context, surprise);
  if (answer.take !== 'value') return { result, where: null };
  return { result: { ...result, wrote: word }, where: placeOfValue(request, listed) };
}

/** One answer goes to one source. The other conflicts at the path stay for the next. */
async function firstSourceAt(
  request: ConflictRequest,
): Promise<readonly [ConflictSource<SourceConflict>, readonly SourceConflict[]]> {
  // A script that resolves all open conflicts of a folder must not also take back saves there.
  const isFile = request.repository.replica.view.entry(request.path)?.type === 'file';
  for (const source of [
    LOST_RACES,
    SHARED_CONFLICTS,
    ...(isFile ? [STALE_SAVES, TYPED_OVER] : []),
  ]) {
    const listed = await source.list(request);
    if (listed.length > 0) return [source, listed];
  }
  return [SHARED_CONFLICTS, []];
}

/** Has the group decide the saves of a file that have lost a race. Null without `--strong`, or if there are none. */
async function keepLostSaves(request: ConflictRequest): Promise<ResolvedResult | null> {
  const { context, repository, path, flags } = request;
  if (!flags.strong || !selectsAll(request)) return null;
  const { replica } = repository;
  const committer = committerOf(context, repository, flags);
  const under = [path];
  const draft = new StrongDraft(replica, newNonce(replica));
  const trial = await replica.blobs.pins
    .during(() => addSavesToDraft(replica, draft, { under }))
    .catch(rethrowIfBug);
  if (!(trial instanceof LostSaveError) || trial.file.path !== path) return null;
  const message = FILE_MESSAGES.resolve(path, 'mine');
  const kept = await committer.commit({ message, under, keepsLostSaves: true });
  return { ...commitResult(kept), resolved: 1, remaining: countConflicts(replica) };
}
