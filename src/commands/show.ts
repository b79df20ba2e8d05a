/** Shows a file, a folder or a commit. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { forbidRepeating } from '../app/workspace/repeatAction.js';
import { styleFor } from '../cli/output.js';
import { deviceNameOrShortKey } from '../app/results/authorship.js';
import { countWithNoun } from '../app/results/counted.js';
import type { Repository } from '../app/workspace/repository.js';
import { findStrongCommitById, tagPlaceNamed } from '../app/results/revision.js';
import { schemaOrEmpty, worknodeResult, type WorknodeResult } from '../app/results/worknode.js';
import { timeoutFlag } from '../cli/options/groupFlags.js';
import { ConsensusClient } from '../app/group/client.js';
import { receiptOf } from '../app/strong/makeReceipt.js';
import type { NodeId } from '../core/model/ids.js';
import { commitByPrefix, isIdPrefix, nodeByPrefix, type CommitRef } from '../repo/history/api.js';
import { stateAtMoment, type FoldedState } from '../repo/past/api.js';
import { forEachPiece } from '../core/progress.js';
import { renderNode, type RenderedFile } from '../tree/text/renderFile.js';
import type { Schema } from '../tree/fields/schema.js';
import { taskNamedOrNull } from '../app/tasks/findTasks.js';
import { renderFields } from '../cli/render/fields.js';
import { changeFlags, renderCommit } from '../cli/render/changes.js';
import { shownCommit, type ShownCommit } from '../app/history/shownCommit.js';
import type { TimelineCommit } from '../app/results/timeline.js';
import { fetchBlobsOrThrow } from '../app/remotes/oldVersions.js';
import type { BlobRef } from '../repo/blobs/api.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import { tagDetails, type TagDetails } from '../app/history/tagStates.js';
import { renderTagDetails } from '../cli/render/tag.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { pathFromTop } from '../app/runnerHost/reading.js';

type ShowResult = WorknodeResult | ShownCommit | TagDetails;

export default class Show extends WnCommand<typeof Show, ShowResult> {
  static override readonly summary = 'Show a file, a folder or a commit';
  static override readonly purpose = 'files';
  static override readonly description =
    'For a file, wn shows its fields, its text, who changed it last, and why a task isn’t ready. For a folder, it shows ' +
    'the fields of its README.md. For a commit, it shows the changed lines and fields, like wn log -p. ' +
    'An autosave includes the earlier saves of its run, except with --each or --json.\n\n' +
    'If WHAT is no path, wn takes it for a tag, for the beginning of an id, or for a revision such as @~1. REV:PATH is short for PATH --at REV.';
  static override readonly args = {
    what: Args.string({
      description: 'A path, or the id of a commit or a file. Default: the workspace.',
    }),
  };
  static override readonly flags = {
    at: Flags.string({ helpValue: 'REV', description: 'Show it as it was at this revision.' }),
    raw: Flags.boolean({
      description:
        'Print the exact bytes of the file and nothing else. Pulls an old version of a large file if it isn’t here.',
    }),
    ...changeFlags,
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
  static override readonly examples = [
    'wn show tasks/7.md',
    'wn show backup.md --at "2h ago"',
    'wn show photo.jpg --at @~3 --raw > old.jpg',
    'wn show @~1 --json',
    'wn show count.md --ticket env:WN_TICKET --get fields.build',
  ];
  static override readonly result =
    '{id, path, type, declared, fields, body, by, byName, hlc, time, created, notReady?: [text], abandoned?} or {commit, device, deviceName, seq, hlc, time, msg, ops: [{op, path, …}], level, valid, files?: as in wn diff, stat?: as in wn log, adopted?}; for a tag, as in wn tag --show';
  static override readonly paged = true;

  protected async execute(): Promise<ShowResult | undefined> {
    if (this.flags.ticket !== undefined) return this.showWithoutCopy();
    const repository = await this.repository();
    const { replica, work } = repository;
    if (this.flags.strong) {
      await new ConsensusClient(this.context, repository).refresh(this.flags.timeout);
    }
    this.splitRevisionAndPath(repository);
    const folded = await this.foldedAt(repository);
    const schema = schemaOrEmpty(work);
    const { what } = this.args;
    const node = what === undefined ? replica.root : nodeAtPath(repository, folded, what);
    if (this.flags.raw) return this.writeFile(folded, node);
    if (node !== null && this.flags.receipt) return this.withReceipt(repository, node, schema);
    if (node !== null) return worknodeResult(replica, folded, node, schema);
    const tag = what === undefined ? null : tagPlaceNamed(replica, what);
    if (tag !== null) {
      await repository.flush();
      return replica.progress.interruptible(() => tagDetails(replica, tag.name));
    }
    const commit = what === undefined ? null : await this.commitNamed(repository, what);
    if (commit !== null) return this.showCommit(repository, commit);
    const strong = what === undefined ? null : findStrongCommitById(replica, what);
    if (strong !== null) return this.showCommit(repository, strong);
    const hidden = what === undefined ? null : await this.otherNode(repository, what);
    if (hidden !== null) return worknodeResult(replica, folded, hidden, schema);
    throw new WnError('not_found', `nothing at ${what ?? ''}, and no id here begins with it`, {
      hint: 'see wn list and wn log; a new file is known once it is committed',
    });
  }

  private showWithoutCopy(): Promise<WorknodeResult | undefined> {
    const { context, flags } = this;
    const path = pathFromTop(this.args.what ?? '.');
    if (flags.raw) this.checkMayPrintBytes();
    return withTicket(context, flags, ['at', 'receipt'], async ({ access, token }) => {
      // A command under a claim must see what the earlier holders have handed in.
      const read = { path, strong: flags.strong || token !== undefined, timeoutMs: flags.timeout };
      if (!flags.raw) return access.show(read);
      await access.readFile(read, (piece) => context.stdout.write(piece));
      return undefined;
    });
  }

  private checkMayPrintBytes(): void {
    const { json, stdout } = this.context;
    if (!json && !stdout.isTty) return;
    const why = json ? 'bytes are no JSON' : 'bytes as they are could steer the terminal';
    throw new WnError('usage', why, { hint: 'send them into a file: wn show PATH --raw > FILE' });
  }

  /** Reads Git's `REV:PATH` as `PATH --at REV`, unless a file or a task has that name. */
  private splitRevisionAndPath(repository: Repository): void {
    const { what = '' } = this.args;
    const [, at, base = '', path] = /^(([^:~^]+)(?:[~^]\d*)*):(.+)$/.exec(what) ?? [];
    if (at === undefined || this.flags.at !== undefined || this.flags.receipt) return;
    if (!/^(?:@|HEAD|[0-9a-z]{4,})$/.test(base) && !tagPlaceNamed(repository.replica, base)) return;
    if (nodeAtPath(repository, repository.replica, what) ?? taskNamedOrNull(repository, what))
      return;
    this.args = { what: path };
    this.flags = { ...this.flags, at };
  }

  /** Finds a file or folder by its id, even if it is deleted, or else a task by its present name. */
  private async otherNode(repository: Repository, word: string): Promise<NodeId | null> {
    await repository.flush();
    const byId = isIdPrefix(word) ? nodeByPrefix(repository.replica.history, word) : null;
    if (byId !== null || this.flags.at !== undefined) return byId;
    return taskNamedOrNull(repository, word)?.node ?? null;
  }

  private async showCommit(repository: Repository, commit: TimelineCommit): Promise<ShownCommit> {
    await repository.flush();
    const { replica } = repository;
    const { each, stat } = this.flags;
    const options = {
      isForText: !this.context.json && !this.context.inBatch,
      each,
      stat,
      time: styleFor(this.context).time,
    };
    return replica.progress.interruptible(() => shownCommit(replica, commit, options));
  }

  /** Writes in chunks, because the file can be of any size. */
  private async writeFile(folded: FoldedState, node: NodeId | null): Promise<undefined> {
    const { stdout } = this.context;
    this.checkMayPrintBytes();
    const path = node === null ? null : folded.view.pathOf(node);
    const blob = node === null ? null : folded.view.blobOf(node);
    const shown = node === null || path === null ? null : renderNode(folded, node, path);
    const file = shown?.type === 'file' ? shown : blob && (await this.fetched(blob));
    if (file === null) {
      throw new WnError(
        'not_found',
        `not a file, or not all of it is here: ${this.args.what ?? '.'}`,
        {
          hint: 'wn show tells what is there; wn sync fetches what is missing',
        },
      );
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
    const receipt = await receiptOf(new ConsensusClient(this.context, repository), node, fresh);
    const { replica } = repository;
    return { ...worknodeResult(replica, replica, node, schema), receipt };
  }

  private async foldedAt(repository: Repository): Promise<FoldedState> {
    const { at } = this.flags;
    if (at === undefined) return repository.replica;
    await repository.flush();
    return stateAtMoment(
      repository.replica,
      await revisionArgument(this.context, repository.replica, at),
    );
  }

  private async commitNamed({ replica }: Repository, word: string): Promise<CommitRef | null> {
    if (/^(?:@|HEAD$|\w[\w.+/@{}-]*[~^][\d~^]*$)/.test(word))
      return (await revisionArgument(this.context, replica, word)).commit;
    return isIdPrefix(word) ? commitByPrefix(replica.history, word) : null;
  }

  protected render(result: ShowResult, out: TextOutput): void {
    if ('moves' in result) renderTagDetails(result, out);
    else if ('commit' in result)
      renderCommit(result, { isTty: this.context.stdout.isTty, exact: this.flags.exact }, out);
    else renderWorknode(result, out);
  }
}

function nodeAtPath(repository: Repository, { view }: FoldedState, what: string): NodeId | null {
  const path = repository.printedPath(what);
  return path === '' ? view.root : (view.entry(path)?.node ?? null);
}

function renderWorknode(shown: WorknodeResult, out: TextOutput): void {
  const { style } = out;
  if (shown.receipt !== undefined) {
    out.block(shown.receipt);
    return;
  }
  const kind = [shown.declared, shown.type === 'file' ? null : shown.type].filter(
    (part) => part !== null,
  );
  const place = shown.path === '' ? '(the workspace)' : shown.path;
  const notes = [
    ...kind,
    ...(shown.children === undefined ? [] : [countWithNoun(shown.children, 'entry', 'entries')]),
    ...(shown.deleted === true ? ['deleted'] : []),
    ...(shown.conflict === true ? ['has conflicts: wn conflicts'] : []),
  ];
  out.line`${style.bold(place)}${notes.length === 0 ? '' : style.dim(`  ${notes.join(', ')}`)}`;
  renderFields(shown.fields, out);
  if (shown.claim !== undefined) {
    const { owner, ownerName, token, until } = shown.claim;
    out.line`claimed by ${deviceNameOrShortKey(owner, ownerName)}, token ${token}, until ${style.time(until)}`;
  }
  for (const reason of shown.notReady ?? []) out.line`not ready: ${reason}`;
  if (shown.abandoned === true) out.line('abandoned: its claim ran out, so others may take it');
  if (shown.owned !== undefined) {
    out.line`${style.dim(`strong: ${Object.keys(shown.owned).join(', ')}`)}`;
  }
  if (shown.byName !== undefined) {
    const { by = '', byName, time = '', created } = shown;
    const made =
      created === null
        ? ''
        : `, made ${style.time(created.time)} by ${deviceNameOrShortKey(created.by, created.byName)}`;
    out.line`${style.dim(`changed ${style.time(time)} by ${deviceNameOrShortKey(by, byName)}${made}`)}`;
  }
  if (shown.body !== null) {
    out.line();
    out.block(shown.body);
  } else if (shown.size !== undefined) {
    out.line`${countWithNoun(shown.size, 'byte')}${shown.missing === true ? ', not all of them here: wn pull --old-versions' : ''}, ${shown.hash ?? ''}`;
  }
}
