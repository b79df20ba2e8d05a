/** Sets, lists, shows, moves and deletes tags. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { ConsensusClient } from '../app/group/client.js';
import { capForTags, moveTag, type MovedTag } from '../app/history/moveTag.js';
import {
  checkTagName,
  shownState,
  stateOfRevision,
  tagDetails,
  type TagDetails,
} from '../app/history/tagStates.js';
import { rivalsText, shortStateId, tagResult, type TagResult } from '../app/results/tag.js';
import type { Repository } from '../app/workspace/repository.js';
import { strongCommitFlags } from '../cli/options/groupFlags.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import { renderTagDetails, renderTagMoves } from '../cli/render/tag.js';
import { listTags, type TagState } from '../repo/tags/api.js';

type TagCommandResult = { readonly items: readonly TagResult[] } | TagDetails | MovedTag;

const CHANGING = ['force', 'delete', 'message', 'expect'];

export default class Tag extends WnCommand<typeof Tag, TagCommandResult> {
  static override readonly summary = 'Name a state of the files, or list such names';
  static override readonly purpose = 'files';
  static override readonly description =
    'A tag is a signed name for exactly the files that this copy shows, merged work included. It ' +
    'syncs, means the same files on every copy, and works wherever a revision does. Without a ' +
    'name, wn lists the tags.\n\n' +
    'wn refuses to tag while there are uncommitted changes or open conflicts. To tag the committed ' +
    'files anyway, give @ as the revision.\n\n' +
    'With --force, wn moves a tag. NAME@{1} is the tag’s previous place, so a rollback is: wn tag ' +
    '--force NAME NAME@{1}\n\n' +
    'If two devices move a tag at once, the later move wins, and wn status names the other. With ' +
    '--strong, the consensus group accepts only the first. All later moves of that tag then go ' +
    'through the group.\n\n' +
    'Servers deploy what a tag names, so changing one needs the right execute in the whole workspace.';
  static override readonly args = {
    name: Args.string({ description: 'The tag. With --list, a pattern in which * is any text.' }),
    rev: Args.string({ description: 'The revision to name. Default: your files as they are.' }),
  };
  static override readonly flags = {
    list: Flags.boolean({
      char: 'l',
      exclusive: ['show', ...CHANGING],
      description: 'List the tags. In a pipe, print only their names.',
    }),
    show: Flags.boolean({
      exclusive: CHANGING,
      description: 'Check the tag’s files, and list its moves.',
    }),
    force: Flags.boolean({ char: 'f', description: 'Move the tag if it exists.' }),
    delete: Flags.boolean({ char: 'd', description: 'Delete the tag on every copy.' }),
    message: Flags.string({ char: 'm', helpValue: 'TEXT', description: 'Say why.' }),
    // Git's ways to ask for what each tag of wn has.
    annotate: Flags.boolean({ char: 'a', hidden: true }),
    sign: Flags.boolean({ char: 's', hidden: true }),
    expect: Flags.string({
      helpValue: 'REV',
      description: 'With --strong: move the tag only if it names the files of this revision.',
    }),
    ...strongCommitFlags,
    strong: Flags.boolean({
      description: 'Let the consensus group decide. With --list or --show, ask the group first.',
    }),
  };
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn tag v1.2 -m "tested on staging"',
    'wn tag --force live v1.2',
    'wn tag --force live live@{1}',
    'wn tag live v1.3 --strong --expect v1.2',
    'wn tag --show live',
    'wn tag --list "v1.*"',
  ];
  static override readonly result =
    '{name, state, previous, changed, commit, device, deviceName, time, msg, level, index?}; a list is {items: [{name, state, commit, …, rivals}]}; --show adds {files, problem?, missing, revoked, purged, moves} to such an item';

  protected async execute(): Promise<TagCommandResult> {
    const { name, rev } = this.args;
    const { list, show, strong, timeout, force, message, expect } = this.flags;
    const isDelete = this.flags.delete;
    if (name === undefined && (show || force || isDelete || (message ?? expect) !== undefined))
      throw new WnError('usage', 'the tag’s name is missing', { hint: 'to list the tags: wn tag' });
    if (rev !== undefined && (list || show || isDelete))
      throw new WnError('usage', `one word too many: ${rev}`, { hint: 'name one tag at a time' });
    const repository = await this.flushedRepository();
    const { replica } = repository;
    if (name !== undefined && !list && !show) return this.move(repository, name);
    if (strong) {
      const group = new ConsensusClient(this.context, repository);
      await group.refresh(timeout);
      await group.updateFiles();
    }
    if (name !== undefined && show)
      return replica.progress.interruptible(() => tagDetails(replica, name));
    const tags = listTags(replica).filter((tag) => matchesPattern(tag.name, name ?? '*'));
    return { items: tags.map((tag) => tagResult(replica, tag)) };
  }

  private async move(repository: Repository, name: string): Promise<MovedTag> {
    const { context, flags } = this;
    const { replica } = repository;
    const { rev } = this.args;
    if (!flags.delete) checkTagName(name, context.clock.wallMs());
    // Before the hints about uncommitted changes, which wouldn't help this device.
    capForTags(replica, flags.strong);
    const stateOf = async (text: string): Promise<TagState> =>
      stateOfRevision(replica, await revisionArgument(context, replica, text));
    const expected = flags.expect === undefined ? undefined : (await stateOf(flags.expect)).id;
    const state = flags.delete
      ? null
      : await (rev === undefined ? shownState(repository, name) : stateOf(rev));
    const { force, strong, token, timeout, message = null } = flags;
    const request = { name, state, message, force, strong, expected, token, timeout };
    return moveTag(context, repository, request);
  }

  protected render(result: TagCommandResult, out: TextOutput): void {
    if ('moves' in result) renderTagDetails(result, out);
    else if ('items' in result) this.renderList(result.items, out);
    else if (!this.context.quiet) out.line`${movedText(result)}`;
  }

  private renderList(tags: readonly TagResult[], out: TextOutput): void {
    if (!this.context.stdout.isTty) {
      for (const { name } of tags) out.line`${name}`;
      return;
    }
    if (tags.length === 0) out.line('no tags; to name the present state: wn tag NAME');
    renderTagMoves(
      tags.map((tag) => [tag.name, tag]),
      out,
    );
    for (const text of tags.flatMap((tag) => rivalsText(tag) ?? [])) out.line`${text}`;
  }
}

function movedText({ name, state, previous, changed, level }: MovedTag): string {
  const [from, to] = [previous, state].map((id) => id && shortStateId(id));
  const by = level === 'strong' ? ', decided by the group' : '';
  if (!changed) return `${name} is at ${to} already`;
  if (to === null) return `deleted the tag ${name}, which was at ${from}${by}`;
  if (from === null || from === to) return `tagged ${to} as ${name}${by}`;
  return `moved ${name} from ${from} to ${to}${by}`;
}

/** `*` stands for any text, and `?` for one character. */
function matchesPattern(name: string, pattern: string): boolean {
  // The positions in the name up to which the pattern so far can match.
  let ends = [0];
  for (const char of pattern) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      char === '*'
        ? Array.from({ length: name.length + 1 - first }, (_, at) => first + at)
        : ends
            .filter((at) => at < name.length && [name[at], '?'].includes(char))
            .map((at) => at + 1);
  }
  return ends.includes(name.length);
}
