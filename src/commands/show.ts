/** Shows a file, a folder or a commit. */
import { Args, Flags, WnError, type TextOutput } from '../cli/command.js';
import { forbidRepeating } from '../app/workspace/repeatAction.js';
import { styleFor } from '../cli/output.js';
import type { Repository } from '../app/workspace/repository.js';
import { commitOfRevision, tagPlaceNamed, type Revision } from '../app/results/revision.js';
import { worknodeResult, type WorknodeResult } from '../app/results/worknode.js';
import { disputedReadText } from '../app/results/openConflicts.js';
import { warnEvenIfQuiet } from '../app/workspace/context.js';
import { timeoutFlag } from '../cli/options/groupFlags.js';
import { receiptOf } from '../app/strong/makeReceipt.js';
import { nullOn } from '../core/errors.js';
import type { NodeId } from '../core/model/ids.js';
import { isIdPrefix, nodeByPrefix } from '../repo/history/api.js';
import {
  momentOfCommit,
  momentWithout,
  stateAtMoment,
  type FoldedState,
} from '../repo/past/api.js';
import { forEachPiece } from '../core/progress.js';
import { entryThroughRenames } from '../tree/paths/followRenames.js';
import { renderNode, type RenderedFile } from '../tree/text/renderFile.js';
import type { Schema } from '../tree/fields/schema.js';
import { taskNamedOrNull } from '../app/tasks/findTasks.js';
import { renderWorknode } from '../cli/render/worknode.js';
import { renderChanges, renderCommit } from '../cli/render/changes.js';
import { applyView, type ChangeView } from '../cli/render/changeView.js';
import { commitPrinter, type CommitPrinter } from '../cli/render/commitFormat.js';
import { PatchGaps } from '../cli/render/gitPatch.js';
import { changeFlags, formatFlags, HistoryCommand } from '../cli/options/historyCommand.js';
import {
  isChangeSelected,
  readRevisionWord,
  selectPaths,
  sortHistoryWords,
} from '../cli/options/historyWords.js';
import { listedCommits } from '../app/results/listedCommits.js';
import { wasEverPath, type PathSelection, type TimelineCommit } from '../app/results/timeline.js';
import { fileContentOf } from '../tree/text/readFile.js';
import { withFinalNewline } from '../crdt/diff/lines.js';
import { showInPager } from '../cli/pager.js';
import { escapeTerminalMultiline } from '../core/text/escapeTerminal.js';
import { asTyped, corrected, shell, wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import {
  shownCommit,
  type ShownCommit,
  type ShownCommitOptions,
} from '../app/history/shownCommit.js';
import { fetchBlobsOrThrow } from '../app/remotes/oldVersions.js';
import type { BlobRef } from '../repo/blobs/api.js';
import { revisionUpTo } from '../cli/options/revisionArgument.js';
import { tagDetails, type TagDetails } from '../app/history/tagStates.js';
import { renderTagDetails } from '../cli/render/tag.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { pathFromTop } from '../app/runnerHost/reading.js';
import { entryByKey } from '../repo/spelling.js';
import { commandName } from '../core/hints/commandName.js';

type ShowResult = WorknodeResult | ShownCommit | TagDetails;

/** Git's `REV:PATH`. */
const VERSION = /^((?:[^:{]|\{[^}]*\})*):(.*)$/s;

interface NamedVersion {
  readonly revision: Revision;
  /** The two parts of `REV:PATH`. */
  readonly at: string;
  readonly path: string;
}

export default class Show extends HistoryCommand<typeof Show, ShowResult> {
  static override readonly summary = 'Show a file, a folder or a commit';
  static override readonly description =
    'For a file, wn shows its fields, its text, who changed it last, and why a task isn’t ready. For a folder, it shows ' +
    'the fields of its README.md. For a commit, it shows the changed lines and fields, like wn log -p. ' +
    'An autosave includes the earlier saves of its run, except with --each or --json.\n\n' +
    'If WHAT is no path, wn takes it for a tag, for the beginning of an id, or for a revision such as HEAD~1. REV:PATH prints the file as it was, byte for byte if the output is a file or a pipe.';
  static override readonly args = {
    what: Args.string({
      multiple: true,
      description:
        'A path, REV:PATH, the id of a file, or a revision and then paths. Default: the last commit.',
    }),
  };
  static override readonly flags = {
    at: Flags.revision({
      description: 'Show it as it was at this revision, also if it had another name then.',
    }),
    raw: Flags.boolean({
      description:
        'Print the exact bytes of the file and nothing else. Pulls an old version of a large file if it isn’t here.',
    }),
    ...changeFlags,
    ...formatFlags,
    each: Flags.boolean({ description: 'Only this autosave, or this part of a large change.' }),
    strong: Flags.boolean({
      exclusive: ['at'],
      description: 'Fetch the latest strong commits from the consensus group first.',
    }),
    receipt: Flags.boolean({
      exclusive: ['at'],
      description:
        'Print proof of the last strong commit to it, for wn verify. With --strong, also prove that ' +
        'it is the latest.',
    }),
    nonce: Flags.string({
      dependsOn: ['strong', 'receipt'],
      helpValue: 'TEXT',
      description: 'Have the voters sign this text. The person who checks the proof chooses it.',
    }),
    timeout: timeoutFlag,
    ...ticketFlags,
  };
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn show tasks/7.md',
    'wn show backup.md --at "2h ago"',
    'wn show HEAD~3:photo.jpg > old.jpg',
    'wn show HEAD --name-only',
    'wn show @~1 --json',
    'wn show count.md --ticket env:WN_TICKET --get fields.build',
  ];
  static override readonly result =
    '{id, path, type, declared, fields, body, by, byName, hlc, time, created, size?, hash?, children?, owned?, claim?, notReady?: [text], abandoned?} or {commit, device, deviceName, member?, seq, deps?, hlc, time, msg, index?, receipt?, changes?, ops: [{op, path, …}], level, valid, files?: as in wn diff, stat?: as in wn log, adopted?}; for a tag, as in wn tag --show';

  #view!: ChangeView;
  /** Null for wn's own heading of a commit. */
  #printer: CommitPrinter | null = null;

  protected async execute(): Promise<ShowResult | undefined> {
    if ((this.args.what?.length ?? 0) > 1 && (this.flags.ticket ?? this.flags.at) !== undefined)
      throw tooManyWords(this.args.what ?? []);
    if (this.flags.ticket !== undefined) return this.showWithoutCopy();
    this.#view = await this.changeView(true);
    const format = this.flags.format ?? (this.flags.oneline ? '%C(yellow)%h%Creset %s' : undefined);
    this.#printer = commitPrinter({ ...this.flags, format }, this.context.clock.wallMs());
    const repository = await this.repository();
    const { replica, work } = repository;
    if (this.flags.strong) await (await this.group()).refresh(this.flags.timeout);
    const version = await this.versionNamed(repository);
    if (version !== null && this.args.what?.length === 1)
      return this.showVersion(repository, version);
    const folded = await this.foldedAt(repository);
    const schema = work.schemaInForce();
    const [what, ...more] = this.args.what ?? [];
    const node =
      what === undefined
        ? replica.root
        : (nodeAtPath(repository, folded, what) ?? renamedNode(repository, folded, what));
    if (more.length > 0) return this.showPathsOfCommit(repository, what ?? '', more);
    if (this.flags.raw) return this.writeFile(folded, node);
    if (node !== null && this.flags.receipt) return this.withReceipt(repository, node, schema);
    if (node === null) return this.showOther(repository, folded, what ?? '');
    return (
      (await this.lastCommitIfMeant(repository)) ?? worknodeResult(replica, folded, node, schema)
    );
  }

  /** Shows a tag, a commit, or a worknode that has no such path. */
  private async showOther(
    repository: Repository,
    folded: FoldedState,
    what: string,
  ): Promise<ShowResult> {
    const { replica, work } = repository;
    const tag = this.hasCommitFlags ? null : tagPlaceNamed(replica, what);
    if (tag !== null) {
      await repository.flush();
      return replica.progress.interruptible(() => tagDetails(replica, tag.name));
    }
    const commit = await this.commitNamed(repository, what);
    if (commit !== null) return this.showCommit(repository, commit);
    const hidden = await this.otherNode(repository, what, this.flags.at === undefined);
    if (hidden !== null) return worknodeResult(replica, folded, hidden, work.schemaInForce());
    const { at } = this.flags;
    if (at !== undefined) {
      throw new WnError('not_found', `nothing was at ${what} at ${at}`, {
        hint: wasEverPath(replica, repository.printedPath(what))
          ? say`to see when it was there: ${wn('log', { '--': what })}`
          : say`to see what was there: ${wn('list', { at })}`,
      });
    }
    throw new WnError('not_found', `nothing at ${what}, and no id here begins with it`, {
      hint: say`see ${wn('list')} and ${wn('log')}; a new file is known once it is committed`,
    });
  }

  private showWithoutCopy(): Promise<WorknodeResult | undefined> {
    const { context, flags } = this;
    const { what = '.' } = this;
    const [, rev, below = ''] = (flags.at === undefined && VERSION.exec(what)) || [];
    const path = pathFromTop(rev === undefined ? what : below || '.');
    if (flags.raw) this.checkMayPrintBytes();
    return withTicket(context, flags, ['receipt'], async ({ access, token }) => {
      // A command under a claim must see what the earlier holders have handed in.
      const how = { strong: flags.strong || token !== undefined, timeoutMs: flags.timeout };
      // As in a copy, a file whose name has a colon comes first.
      const isVersion =
        rev !== undefined &&
        (await access.show({ ...how, path: what, at: null }).catch(nullOn('not_found'))) === null;
      const read = isVersion
        ? { ...how, path, at: rev || 'HEAD' }
        : { ...how, path: pathFromTop(what), at: flags.at ?? null };
      // A job has no `wn status` that would name the conflict.
      const shown = await access.show(read);
      if (shown.conflict) await warnEvenIfQuiet(context, disputedReadText(shown.path));
      const isText = isVersion && !context.json && !context.stdout.isTty && shown.type !== 'folder';
      if (!flags.raw && !isText) return shown;
      await access.readFile(read, (piece) => context.stdout.write(piece));
      return undefined;
    });
  }

  private checkMayPrintBytes(): void {
    const { json, stdout } = this.context;
    if (!json && !stdout.isTty) return;
    const why = json ? 'bytes are no JSON' : 'bytes as they are could steer the terminal';
    const raw = corrected('show', { flags: { json: false, get: null, raw: true } });
    throw new WnError('usage', why, {
      hint: say`send them into a file: ${shell`${raw} > FILE`}`,
    });
  }

  private get what(): string | undefined {
    return this.args.what?.[0];
  }

  /** True if a flag of Git's says how to print a commit. */
  private get hasCommitFlags(): boolean {
    return this.#printer !== null || this.flags.patch || !this.#view.patch;
  }

  /** As in Git, a line that names nothing means the last commit. So does a path with Git's flags. */
  private async lastCommitIfMeant(repository: Repository): Promise<ShownCommit | null> {
    const { what } = this;
    if (this.flags.at !== undefined || (what !== undefined && !this.hasCommitFlags)) return null;
    await repository.flush();
    const paths = what === undefined ? undefined : [repository.printedPath(what)];
    const [commit = null] = listedCommits(repository.replica, { path: paths });
    return commit && this.showCommit(repository, commit, paths);
  }

  /** Reads Git's `REV:PATH`, unless a file or a task has that name. */
  private async versionNamed(repository: Repository): Promise<NamedVersion | null> {
    const { what = '' } = this;
    const [, at, path] = VERSION.exec(what) ?? [];
    if (at === undefined || this.flags.at !== undefined || this.flags.receipt) return null;
    if (nodeAtPath(repository, repository.replica, what) ?? taskNamedOrNull(repository, what))
      return null;
    const revision = await this.revisionNamed(repository, at || 'HEAD');
    return revision && { revision, at: at || 'HEAD', path: path || '.' };
  }

  /** A path starts at the current folder. If nothing is there, it starts at the top, as in Git. */
  private async showVersion(
    repository: Repository,
    { revision, at, path }: NamedVersion,
  ): Promise<ShowResult | undefined> {
    const { replica, work } = repository;
    const { json, stdout } = this.context;
    const state = await stateAtMoment(replica, revision);
    const here = nodeAtPath(repository, state, path);
    const fromTop = entryByKey(state.view, path)?.node;
    const node =
      here ??
      fromTop ??
      renamedNode(repository, state, path) ??
      (await this.otherNode(repository, path, false));
    if (node === null) {
      throw new WnError('not_found', `nothing was at ${path} in ${at}`, {
        hint: say`to see what was there: ${wn('list', { at })}`,
      });
    }
    if (fromTop !== undefined && fromTop !== node) {
      const other = `${at}:${repository.pathFromCurrentFolder(path)}`;
      await this.notice(
        say`this is ${state.view.pathOf(node) ?? path}; for the one at the top: ${wn('show', [other])}`,
      );
    }
    if (this.flags.raw) return this.writeFile(state, node);
    if (json || state.view.typeOf(node) === 'folder')
      return worknodeResult(replica, state, node, work.schemaInForce());
    if (!stdout.isTty) return this.writeFile(state, node);
    const text = fileContentOf(state, node, state.view.pathOf(node) ?? path)?.text;
    if (text == null) {
      await this.notice(say`to get this file: ${shell`${wn('show', [`${at}:${path}`])} > FILE`}`);
      return worknodeResult(replica, state, node, work.schemaInForce());
    }
    await showInPager(this.context, escapeTerminalMultiline(withFinalNewline(text)));
    return undefined;
  }

  private async showPathsOfCommit(
    repository: Repository,
    what: string,
    words: readonly string[],
  ): Promise<ShownCommit> {
    const { context, argv } = this;
    const commit = await this.commitNamed(repository, what);
    const wasPath = (path: string): boolean => wasEverPath(repository.replica, path);
    const { revisions, paths } = await sortHistoryWords(context, repository, argv, words, wasPath);
    if (commit !== null && revisions.length === 0 && !this.flags.raw)
      return this.showCommit(repository, commit, selectPaths(repository, paths, wasPath));
    throw tooManyWords(this.args.what ?? []);
  }

  /** Finds a file or folder by its id, even if it is deleted, or else a task by its present name. */
  private async otherNode(
    repository: Repository,
    word: string,
    isPresent: boolean,
  ): Promise<NodeId | null> {
    await repository.flush();
    const byId = isIdPrefix(word) ? nodeByPrefix(repository.replica.history, word) : null;
    if (byId !== null || !isPresent) return byId;
    return taskNamedOrNull(repository, word)?.node ?? null;
  }

  private async showCommit(
    repository: Repository,
    commit: TimelineCommit,
    paths?: PathSelection,
  ): Promise<ShownCommit> {
    await repository.flush();
    const { replica } = repository;
    const view = this.#view;
    const selected =
      typeof paths === 'object' ? await withFormerPaths(replica, commit, paths) : paths;
    const { when, path } = styleFor(this.context);
    const options: ShownCommitOptions = {
      isForText: !this.context.json && !this.context.inBatch,
      each: this.flags.each,
      countsLines: view.list !== null,
      showsLines: view.patch,
      *pick(changes) {
        for (const change of applyView(changes, view))
          if (isChangeSelected(selected, change.diff)) yield change;
      },
      shows: { time: when, path },
    };
    const shown = await replica.progress.interruptible(() => shownCommit(replica, commit, options));
    const gaps = new PatchGaps(view);
    for (const change of shown.changes ?? []) gaps.note(change);
    await this.notices(gaps.warnings());
    return shown;
  }

  /** Writes in chunks, because the file can be of any size. */
  private async writeFile(folded: FoldedState, node: NodeId | null): Promise<undefined> {
    const { stdout } = this.context;
    this.checkMayPrintBytes();
    const path = node === null ? null : folded.view.pathOf(node);
    const blob = node === null ? null : folded.view.blobOf(node);
    const shown = node === null || path === null ? null : renderNode(folded, node, path);
    if (shown?.type === 'symlink') return void (await stdout.write(shown.target));
    const file = shown?.type === 'file' ? shown : blob && (await this.fetched(blob));
    if (node === null && this.flags.at !== undefined) {
      throw new WnError('not_found', `nothing was at ${this.what ?? '.'} in ${this.flags.at}`, {
        hint: say`to see what was there: ${wn('list', { at: this.flags.at })}`,
      });
    }
    if (file === null) {
      throw new WnError('not_found', `not a file, or not all of it is here: ${this.what ?? '.'}`, {
        hint: say`${wn('show', [asTyped(this.what ?? '.')])} tells what is there; ${wn('sync')} fetches what is missing`,
      });
    }
    const { replica } = await this.repository();
    await forEachPiece(replica.progress, 'writing', file, (piece) => {
      forbidRepeating(this.context);
      return stdout.write(piece);
    });
    return undefined;
  }

  /** Null if no remote has the content either. */
  private async fetched(blob: BlobRef): Promise<Pick<RenderedFile, 'size' | 'pieces'> | null> {
    const repository = await this.repository();
    await fetchBlobsOrThrow(this.context, repository, [blob]);
    const { view } = repository.replica;
    return view.holdsBlob(blob) ? { size: blob.size, pieces: () => view.blobPieces(blob) } : null;
  }

  private async withReceipt(
    repository: Repository,
    node: NodeId,
    schema: Schema,
  ): Promise<WorknodeResult> {
    const { strong, nonce, timeout: timeoutMs } = this.flags;
    const fresh = strong ? { nonce, timeoutMs } : null;
    const receipt = await receiptOf(await this.group(), node, fresh);
    const { replica } = repository;
    return { ...worknodeResult(replica, replica, node, schema), receipt };
  }

  private async foldedAt(repository: Repository): Promise<FoldedState> {
    const { at } = this.flags;
    const { replica } = repository;
    if (at === undefined) return replica;
    await repository.flush();
    return stateAtMoment(replica, await revisionUpTo(this.context, replica, at));
  }

  /** Null if the word is no revision. */
  private async revisionNamed(repository: Repository, word: string): Promise<Revision | null> {
    const found = await readRevisionWord(this.context, repository, word);
    if (found instanceof WnError) throw found;
    if (found?.from === undefined) return found?.to ?? null;
    const message = say`${word} is a range, and ${commandName('show')} takes one commit`;
    throw new WnError('usage', message, {
      hint: say`for the changes of each: ${wn('log', { p: true }, [asTyped(word)])}`,
    });
  }

  private async commitNamed(repository: Repository, word: string): Promise<TimelineCommit | null> {
    // A task may be called `main` or `today`.
    const revision = await this.revisionNamed(repository, word);
    if (revision === null || (/^[a-z]+$/.test(word) && taskNamedOrNull(repository, word) !== null))
      return null;
    const named = commitOfRevision(revision);
    if (named !== null) return named;
    const [newest = null] = listedCommits(repository.replica, { until: revision });
    return newest;
  }

  protected render(result: ShowResult, out: TextOutput): void {
    if ('moves' in result) renderTagDetails(result, out);
    else if (!('commit' in result)) renderWorknode(result, out);
    else if (this.#printer === null) renderCommit(result, this.#view, out);
    else {
      out.raw(this.#printer(result, out.style));
      renderChanges(result, this.#view, out);
    }
  }
}

function tooManyWords(words: readonly string[]): WnError {
  return new WnError(
    'usage',
    say`${commandName('show')} takes one file, or one commit and paths, not: ${words.join(' ')}`,
    {
      hint: say`run it once for each; for the changes of several commits: ${wn('log', { p: true })}`,
    },
  );
}

function nodeAtPath(repository: Repository, { view }: FoldedState, what: string): NodeId | null {
  const path = repository.printedPath(what, view);
  return path === '' ? view.root : (view.entry(path)?.node ?? null);
}

function renamedNode(repository: Repository, past: FoldedState, what: string): NodeId | null {
  return entryThroughRenames(past, repository.printedPath(what))?.node ?? null;
}

/** Adds the paths that the files had just before and after a commit. */
async function withFormerPaths(
  replica: Repository['replica'],
  commit: TimelineCommit,
  paths: readonly string[],
): Promise<readonly string[]> {
  const after = momentOfCommit(replica, commit);
  const states = [
    await stateAtMoment(replica, momentWithout(after, commit)),
    await stateAtMoment(replica, after),
  ];
  return paths.flatMap((path) =>
    states.some(({ view }) => view.entry(path) !== null)
      ? path
      : states.map((state) => entryThroughRenames(state, path)?.path ?? path),
  );
}
