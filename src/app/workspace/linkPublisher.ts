/**
 * `publish.link`: writes each state into a folder of its own, has the check judge that folder, and
 * then switches a symlink to it. The files come from the history, so no local edit is published.
 * Damage behind the link is repaired in the same way, so that the hooks build and reload again.
 * Added files start no repair, or a service that writes a cache there would reload at each sync.
 *
 * A build that `wn deploy` has taken back must not stay published, even if the check refuses the
 * tag's state. The link then returns to the state that it had before, or goes if it had none.
 *
 * The link is the truth. The record in `.wn/published.json` saves work, and keeps the earlier
 * states and the reason for the list of findings.
 */
import { dirname } from 'node:path';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { WnError, rethrowIfBug, receivedHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { joinTexts, say } from '../../core/phrase.js';
import { toFileError } from '../../node/disk/faults.js';
import { PublishedLink, type DraftFolder } from '../../node/disk/publishedLink.js';
import { holdsConflicts, settingOf } from '../../repo/config/api.js';
import { waitForLock } from '../../repo/lock.js';
import { tryCatchUp } from '../../repo/openIndex.js';
import { currentStateOf } from '../../repo/past/api.js';
import { findTag } from '../../repo/tags/api.js';
import { distrustText, isDistrusted } from '../../repo/trustedCommands.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { firstFew } from '../../core/text/firstFew.js';
import { notice, warnEvenIfQuiet, type Context } from './context.js';
import {
  PASSING,
  releaseSuffix,
  type Arrivals,
  type Exclusive,
  type Publisher,
  type PublishProblem,
} from './arrivals.js';
import { runCheck } from './checkHook.js';
import { OldFolders, type OldFoldersRecord } from './oldFolders.js';
import { hasHook, type CopyWithHooks } from './runHook.js';
import {
  checkChangesAreWhole,
  fillDraft,
  hashOfFiles,
  outsideLinksIn,
  pathsForHooks,
} from './publishedFiles.js';
import {
  formerState,
  isTakenBack,
  purgedState,
  storedFormOf,
  undisputedState,
  withFiles,
  type ChosenState,
  type EarlierState,
  type ShownState,
} from './publishedState.js';
import { MissingFolderError } from '../../repo/omittedFolders.js';

const RECORD = 'published.json';
const LOCK = 'published.lock';
/** More than one, because several undos in a row may take back several states. */
const EARLIER_STATES_MAX = 4;

interface PublishRecord extends OldFoldersRecord {
  /** The state that was last published or tried; see `stateKey`. */
  readonly key: string;
  /** The folder that the link led to afterwards. */
  readonly folder: string | null;
  readonly problem: PublishProblem | null;
  /** The state that was last published. */
  readonly shown?: ShownState | undefined;
  /** The states before `shown` that weren't taken back, newest first. Absent in earlier versions. */
  readonly earlier?: readonly EarlierState[] | undefined;
  /** For each link that this copy has published at, its `purges`. Absent in earlier versions. */
  readonly links?: Readonly<Record<string, number>>;
  /** Without this, the published folder may have links that lead outside. */
  readonly hasCheckedLinks?: boolean;
}

interface Attempt extends Pick<PublishRecord, 'key' | 'shown' | 'earlier' | 'served'> {
  readonly failure: WnError | null;
  /** True if the link leads to a state that knows all purges. */
  readonly isPublished: boolean;
}

interface Prepared {
  readonly shown: ShownState;
  /** Null if the link leads to these files already. */
  readonly draft: DraftFolder | null;
  /** For the hooks. */
  readonly paths: readonly string[];
}

export class LinkPublisher implements Publisher {
  constructor(
    private readonly context: Context,
    private readonly copy: CopyWithHooks,
    private readonly work: WorkCopy,
    private readonly arrivals: Arrivals,
  ) {}

  isOn(): boolean {
    return this.folder() !== '';
  }

  folder(): string {
    return settingOf(this.work.replica.config, 'publish.link');
  }

  build(): string | null {
    return this.readRecord()?.shown?.build ?? null;
  }

  servedState(): ReturnType<Publisher['servedState']> {
    const [current, record] = [this.link.current(), this.readRecord()];
    if (current === null) return null;
    return record?.folder === current ? record.shown?.tagged : undefined;
  }

  get problem(): Publisher['problem'] {
    const key = this.isOn() ? this.stateKey() : null;
    if (key === null) return null;
    const record = this.readRecord();
    if (record?.key === key && record.folder === this.link.current())
      return record.problem && { ...record.problem, wasTried: true };
    const message = `${this.folder()} may not have the newest state yet`;
    return { message, hint: say`run: ${wn('sync')}`, wasTried: false };
  }

  async publish(exclusive: Exclusive, retries: boolean): Promise<WnError | null> {
    const { context, link } = this;
    const record = this.readRecord();
    const key = await exclusive(() => Promise.resolve(this.stateKey()));
    const current = link.current();
    const isWhole = current !== null && link.folder(current).isUntouched(this.lastWorkMs);
    // The update of the files reports a tag that isn't set, and files that it waits for.
    const waits = key === null || this.work.awaitedKeptFiles !== null;
    if (waits && (isWhole || record?.shown === undefined)) return null;
    const isKnown =
      record?.key === key && record.folder === current && (isWhole || current === null);
    if (isKnown && record.problem !== null && !retries)
      return new WnError('failed', record.problem.message, {
        hint: receivedHint(record.problem.hint),
      });
    const isDone = isKnown && record.problem === null && record.hasCheckedLinks === true;
    if (isDone && this.oldFolders(link).expired(record).length === 0) return null;
    const checkMs = 1_000 * settingOf(this.work.replica.config, 'hooks.timeout');
    const timeoutMs = context.lockTimeoutMs === 0 ? 0 : context.lockTimeoutMs + checkMs;
    const unlock = await waitForLock(this.work.replica.ports, timeoutMs, LOCK);
    return this.publishLocked(link, waits ? null : key, exclusive).finally(unlock);
  }

  foldersBeforePurge(): ReturnType<Publisher['foldersBeforePurge']> {
    const record = this.readRecord();
    const links = {
      ...(this.isOn() && { [this.folder()]: record?.purges ?? 0 }),
      ...record?.links,
    };
    return Object.entries(links).flatMap(([path, purges]) => {
      const link = new PublishedLink(path);
      const isErased = purges >= this.work.replica.purges.all.length || link.names().length === 0;
      return isErased ? [] : { folder: link.folders, isInUse: path === this.folder() };
    });
  }

  async aroundHook<T>(run: (folder: string) => Promise<T>): Promise<T> {
    const { link } = this;
    const current = link.current();
    if (current === null) return run(link.hookFolder());
    const folder = link.folder(current);
    const before = folder.stamps();
    // Without the record, the hook's files go aside like edits, so nothing is lost.
    return run(link.path).finally(() => folder.noteBuilt(before).catch(asErrorAt(link)));
  }

  inspect(): ReturnType<Publisher['inspect']> {
    const { link, arrivals } = this;
    const current = link.current();
    const mayBeBuilding = arrivals.isDue && arrivals.failure === null;
    if (current === null || mayBeBuilding) return { damaged: [], added: [] };
    const folder = link.folder(current);
    return { damaged: folder.findDamage(this.lastWorkMs), added: folder.addedFiles() };
  }

  /** Without `seenKey`, there is no new state to publish, and this only repairs. */
  private async publishLocked(
    link: PublishedLink,
    seenKey: string | null,
    exclusive: Exclusive,
  ): Promise<WnError | null> {
    const { arrivals, context, work } = this;
    const last = this.readRecord();
    const served = arrivals.isDue && link.names().length > 0 ? last?.served : link.current();
    let key = seenKey ?? '';
    /** The number of purges that the chosen state knows of. */
    let purges = 0;
    let to = '';
    let shown = last?.shown?.link === link.path ? last.shown : undefined;
    let earlier = last?.earlier;
    let hasErased = false;
    const attempt = async (): Promise<void> => {
      await link.makeRoom();
      const damaged = await this.noteDamage(link);
      const repairFormer = async (former = shown): Promise<void> => {
        if (former === undefined || (damaged.length === 0 && link.current() !== null)) return;
        await this.show(link, damaged, exclusive, () => formerState(work.replica, former));
      };
      if (seenKey === null) return repairFormer();
      let tagged: string | undefined;
      const chooseNewest = (): ChosenState => {
        key = this.stateKey() ?? '';
        to = releaseSuffix(work, 'to');
        purges = work.replica.purges.all.length;
        const chosen = this.newestState(link, shown);
        const missing = MissingFolderError.of({
          config: work.replica.config,
          view: chosen.state.view,
        });
        if (missing !== null) throw missing;
        tagged = chosen.tagged;
        return chosen;
      };
      const noteShown = async (state: ShownState | undefined): Promise<void> => {
        const isOther = (each: EarlierState): boolean =>
          each === null || each.hash !== state?.hash || each.tagged !== state.tagged;
        const states = await exclusive(() => Promise.resolve(this.statesInForce(link, last)));
        [shown, earlier] = [state, states.filter(isOther).slice(0, EARLIER_STATES_MAX)];
      };
      const newest = await this.show(link, damaged, exclusive, chooseNewest).catch(asErrorAt(link));
      if (!(newest instanceof WnError)) return noteShown(newest);
      const back = PASSING.includes(newest.code)
        ? undefined
        : await exclusive(() => Promise.resolve(this.wayBack(link, last)));
      if (back === undefined) {
        // A chosen folder may stay missing for good, so a purge can't wait for the next state.
        const isDue = newest instanceof MissingFolderError && erasedPurgesAt(link, last) < purges;
        if (isDue && shown !== undefined) {
          const former = shown;
          shown = await this.show(link, damaged, exclusive, () =>
            purgedState(work.replica, former),
          );
          hasErased = true;
        }
        // If this fails as well, the findings name the damage.
        await repairFormer().catch(asErrorAt(link));
        throw newest;
      }
      const failed = await this.goBack(link, back, exclusive).catch(asErrorAt(link));
      if (failed?.code === 'interrupted') throw failed;
      await warnEvenIfQuiet(context, wayBackText(link, back, failed));
      if (failed !== undefined) throw newest;
      await noteShown(back === null ? undefined : { ...back, link: link.path });
      // The server may have published the tag's state before it had this check.
      if (tagged === undefined || back?.tagged !== tagged) throw newest;
      await noteShown(await this.show(link, [], exclusive, chooseNewest));
    };
    const error = await attempt().catch(asErrorAt(link));
    if (error?.code === 'interrupted') throw error;
    const failure = error ? notPublishedError(context, link, work, to, error) : null;
    const isPublished = failure === null || hasErased;
    const isCurrent = seenKey !== null && work.replica.purges.all.length === purges;
    const tried = { key, shown, earlier, served, failure, isPublished: isPublished && isCurrent };
    await this.finish(link, last, tried, exclusive);
    return failure;
  }

  /** Removes old folders, and records the attempt. */
  private async finish(
    link: PublishedLink,
    last: PublishRecord | null,
    { key, shown, earlier, served, failure, isPublished }: Attempt,
    exclusive: Exclusive,
  ): Promise<void> {
    const { work } = this;
    const old = {
      retired: last?.retired ?? {},
      purges: erasedPurgesAt(link, last),
      served,
      fallback: shown?.build == null ? undefined : earlier?.[0]?.folder,
    };
    const cleaned = await this.oldFolders(link).cleanUp(old, isPublished);
    const record: PublishRecord = {
      key,
      folder: link.current(),
      problem: failure && { code: failure.code, message: failure.message, hint: failure.hint },
      shown,
      earlier,
      ...cleaned,
      links: { ...last?.links, [link.path]: cleaned.purges },
      hasCheckedLinks: isPublished || last?.hasCheckedLinks === true,
    };
    await work.replica.ports.storage
      .replace(RECORD, encodeCheckedJson(record), false)
      .catch(rethrowIfBug);
    // The report of the erasure has waited for this.
    if (old.purges < work.replica.purges.all.length)
      await exclusive(() =>
        work.replica.transact(
          () => work.onPurge({ step: 'updated', withheld: [] }),
          work.lockTimeoutMs,
        ),
      ).catch(rethrowIfBug);
  }

  /** What the record says was published, newest first, without the states that were taken back. */
  private statesInForce(link: PublishedLink, last: PublishRecord | null): readonly EarlierState[] {
    const { replica, followed } = this.work;
    const { shown, folder = null, earlier = [] } = last ?? {};
    if (shown === undefined) return link.isAtFirstFolder() ? [null] : earlier;
    return [{ ...shown, folder }, ...earlier].filter(
      (each) =>
        each?.tagged === undefined || !isTakenBack(replica, followed.name, showId(each.tagged)),
    );
  }

  /** Undefined unless the published state was taken back, and the state before it is known. */
  private wayBack(link: PublishedLink, last: PublishRecord | null): EarlierState | undefined {
    const { replica, followed } = this.work;
    const [current, tagged] = [link.current(), last?.shown?.tagged];
    // After a kill, the link may be ahead of its record.
    const isAhead = current !== null && current !== last?.folder;
    const id = isAhead ? link.currentHash() : tagged && showId(tagged);
    return isTakenBack(replica, followed.name, id) ? this.statesInForce(link, last)[0] : undefined;
  }

  /** Prefers the state's old folder, which has what the hooks built, and needs no second check. */
  private async goBack(
    link: PublishedLink,
    back: EarlierState,
    exclusive: Exclusive,
  ): Promise<void> {
    const { replica } = this.work;
    const current = link.current();
    const list = (current === null ? null : link.folder(current).readList()) ?? new Map();
    if (back === null) {
      await this.switchTo(link, null, pathsForHooks([], list, []), exclusive);
      return;
    }
    // Throws after a purge of one of its files, which the old folder may still have.
    const choose = (): ChosenState => formerState(replica, back);
    const { files } = await exclusive(() => Promise.resolve(choose()));
    const name = link.names().find((each) => each === back.folder && back.link === link.path);
    const old = name === undefined ? null : link.folder(name);
    if (old?.readList() == null || old.findDamage(this.lastWorkMs).length > 0)
      await this.show(link, [], exclusive, choose);
    else await this.switchTo(link, name!, pathsForHooks(files, list, []), exclusive);
  }

  /** A hook that is running may change files, which is no damage. */
  private async noteDamage(link: PublishedLink): Promise<readonly string[]> {
    const current = link.current();
    if (current === null) return [];
    const note = () => link.folder(current).noteDamage(this.lastWorkMs);
    return (await this.arrivals.unlessHookRuns(note)) ?? [];
  }

  /** Makes the link lead to an undamaged folder with the chosen state. */
  private async show(
    link: PublishedLink,
    damaged: readonly string[],
    exclusive: Exclusive,
    choose: () => ChosenState,
  ): Promise<ShownState> {
    const { replica } = this.work;
    let outside: readonly string[] = [];
    const { shown, draft, paths } = await exclusive(async () => {
      // With an older view than the last holder of the lock, this process would switch back.
      if (!tryCatchUp(replica)) await replica.repairIndex(this.context.lockTimeoutMs);
      const chosen = choose();
      outside = outsideLinksIn(chosen.state);
      return this.prepare(link, chosen, damaged);
    });
    if (draft === null) return shown;
    try {
      await this.check(draft, paths, shown.build ?? null);
      await draft.seal();
      await this.switchTo(link, draft.name, paths, exclusive);
    } finally {
      if (link.current() !== draft.name) link.remove(draft.name);
    }
    if (outside.length > 0) {
      const lacks = `${link.path} lacks the links that may lead out of the workspace`;
      await notice(this.context, `${lacks}: ${firstFew(outside, 1)}`);
    }
    const repaired = `repaired ${link.path}, where somebody had changed or removed ${firstFew(damaged, 1)}`;
    if (damaged.length > 0) replica.ports.onRepair?.(repaired);
    return shown;
  }

  private newestState(link: PublishedLink, shown: ShownState | undefined): ChosenState {
    const { replica, followed } = this.work;
    const tagged = followed.name === null ? null : followed.open();
    if (tagged instanceof WnError) throw tagged;
    if (tagged !== null) {
      const release = { build: followed.build, tagged: findTag(replica, followed.name!)!.state.id };
      return { ...withFiles(replica, tagged.state), id: tagged.id, ...release };
    }
    checkChangesAreWhole(replica);
    if (!holdsConflicts(replica.config)) return withFiles(replica, currentStateOf(replica));
    const current = link.current();
    return undisputedState(
      replica,
      shown,
      current === null ? null : link.folder(current).readList(),
    );
  }

  private prepare(
    link: PublishedLink,
    { state, files, id, later, build, tagged }: ChosenState,
    damaged: readonly string[],
  ): Prepared {
    if (isDistrusted(this.work.replica.config, 'hooks.check')) {
      const { message, repair } = distrustText('hooks.check');
      throw new WnError('failed', message, { hint: repair });
    }
    const hash = hashOfFiles(files);
    const shown = { link: link.path, hash, ...storedFormOf(state), later, build, tagged };
    const before = link.current();
    const list = before === null ? null : link.folder(before).readList();
    const paths = pathsForHooks(files, list ?? new Map(), damaged);
    if (list !== null && paths.length === 0) return { shown, draft: null, paths };
    const draft = link.draft(showId(id ?? hash), hasHook(this.copy, 'check'));
    try {
      fillDraft(draft, state, files, {
        folder: link.pathOf(before ?? ''),
        list: list ?? new Map(),
      });
    } catch (error) {
      link.remove(draft.name);
      throw error;
    }
    return { shown, draft, paths };
  }

  private async check(
    draft: DraftFolder,
    paths: readonly string[],
    build: string | null,
  ): Promise<void> {
    const { context, copy } = this;
    const request = { purpose: 'publish', folder: draft.path, paths, build } as const;
    const refusal = await runCheck(context, copy, request);
    if (refusal !== null) throw refusal;
    const changed = hasHook(copy, 'check') ? draft.changedFile() : undefined;
    if (changed === undefined) return;
    throw new WnError('failed', `${changed} was changed while hooks.check ran`, {
      hint: say`the check must not change files while WN_CHECK is publish; correct it, then run: ${wn('sync')}`,
    });
  }

  /** Without a `name`, removes the link and the folders, from which a service may still be reading. */
  private async switchTo(
    link: PublishedLink,
    name: string | null,
    paths: readonly string[],
    exclusive: Exclusive,
  ): Promise<void> {
    const { arrivals, work } = this;
    const before = link.current() ?? link.names().findLast((each) => each !== name);
    const saveEdits = async (): Promise<void> => {
      if (before !== undefined)
        await this.oldFolders(link).putEditsAside(before, { withShared: true });
    };
    // Under the writer lock, no process can run the hook between the note and the switch.
    const switchLink = async (): Promise<void> => {
      // A running hook's files would look like edits. Then the clean-up saves the edits.
      await arrivals.unlessHookRuns(saveEdits);
      await arrivals.note(paths);
      if (name !== null) return link.switchTo(name);
      for (const each of await link.withdraw())
        if (!(await this.oldFolders(link).remove(each)))
          throw new WnError('failed', `${link.pathOf(each)} can’t be deleted`);
    };
    await exclusive(() => work.replica.transact(switchLink, work.lockTimeoutMs));
  }

  private oldFolders(link: PublishedLink): OldFolders {
    return new OldFolders(
      link,
      this.work,
      this.copy.location.data,
      this.arrivals,
      this.readRecord()?.purges ?? 0,
    );
  }

  /** The disk's time at which wn last ended its work on the folders. */
  private get lastWorkMs(): number {
    return this.work.replica.ports.storage.modifiedMs?.(RECORD) ?? 0;
  }

  /** Changes whenever the files to publish may have. Null while the followed tag isn't set. */
  private stateKey(): string | null {
    const { replica, followed } = this.work;
    const { view, strong, purges, config } = replica;
    const state =
      followed.name === null
        ? [...view.frontier(), strong.index, purges.all.length].join(' ')
        : followed.key;
    const parts = [this.folder(), settingOf(config, 'receive.without'), state];
    if (settingOf(config, 'receive.only') !== '') parts.push(settingOf(config, 'receive.only'));
    if (settingOf(config, 'receive.conflicts') === 'take') parts.push('take');
    return state && JSON.stringify(parts);
  }

  private get link(): PublishedLink {
    return new PublishedLink(this.folder());
  }

  private readRecord(): PublishRecord | null {
    const bytes = this.work.replica.ports.storage.readSync(RECORD);
    return decodeCheckedJson(bytes) as PublishRecord | null;
  }
}

function erasedPurgesAt({ path }: PublishedLink, record: PublishRecord | null): number {
  return record?.links?.[path] ?? record?.purges ?? 0;
}

function asErrorAt({ folders }: PublishedLink): (error: unknown) => WnError {
  return (error) => rethrowIfBug(toFileError(error, folders));
}

function wayBackText({ path }: PublishedLink, back: EarlierState, failed: WnError | void): string {
  const start = `the release at ${path} was taken back`;
  if (failed !== undefined) return `warning: ${start}, but may still be served: ${failed.message}`;
  return back === null
    ? `${start}, and this server has published no other, so wn has removed that link`
    : `${start}, so that link leads to the state before it again`;
}

function notPublishedError(
  { env }: Context,
  link: PublishedLink,
  { replica, followed: { name: tag } }: WorkCopy,
  to: string,
  { code, message, hint, details }: WnError,
): WnError {
  const remedy =
    tag === null
      ? say`correct the files or roll back, then run: ${wn('sync')}`
      : say`move the tag ${tag} to a state that passes, then run: ${wn('sync')}`;
  const isInUnit = code === 'read_only' && env['INVOCATION_ID'] !== undefined;
  const isFull = code === 'not_found' && chunkPlanOf(replica) !== null;
  const hints = isInUnit
    ? [`add ${dirname(link.path)} to ReadWritePaths in this service’s systemd unit`]
    : isFull
      ? [say`this disk is too full; free some space, then run: ${wn('sync')}`]
      : [hint ?? [], code === 'check_failed' ? remedy : []].flat();
  return new WnError(code, `${link.path} wasn’t switched${to}: ${message}`, {
    ...(hints.length > 0 && { hint: joinTexts(hints, '; ') }),
    details,
  });
}
