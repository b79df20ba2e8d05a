/** Changes fields of a file. */
import { Args, type Outcome } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import type { Repository } from '../app/workspace/repository.js';
import { readFields } from '../tree/text/readFields.js';
import { assignFields } from '../app/strong/assignFields.js';
import { textFormOf } from '../tree/text/renderFile.js';
import { whyFieldsCannotShow } from '../tree/text/invalid.js';
import { decodeText } from '../core/text/textForm.js';
import { wn, workspacePath } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { parseFrontMatterFields } from '../tree/fields/frontMatter.js';
import { supportsFields } from '../tree/text/renderFields.js';
import { parseAssignment, type Assignment } from '../tree/fields/assignments.js';
import { expectFlag } from '../cli/options/groupFlags.js';
import { withWorkspacePaths } from '../app/tasks/references.js';
import { CommitCommand, commitFlags, secretFlags } from '../cli/options/commitCommand.js';
import { readForDecoding } from '../tree/text/fileBytes.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { pathFromTop } from '../app/runnerHost/reading.js';
import { unlessPathFault } from '../tree/write/onDisk.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';

export default class Set extends CommitCommand<typeof Set> {
  static override readonly summary = 'Change fields of a file';
  static override readonly purpose = 'files';
  static override readonly description =
    'An assignment can be one of these:\n\n' +
    '  K=V    set the field K to V\n' +
    '  K=     remove the field\n' +
    '  K+=V   add V to a set or a number\n' +
    '  K-=V   remove V from a set, or subtract it\n' +
    '  K++    add 1 to a number\n' +
    '  K--    subtract 1 from a number\n\n' +
    'wn commits only this change. For a folder, it changes the fields of its README.md. wn puts ' +
    'quotes around text that other programs would read as a number or a boolean, such as 01234, ' +
    '1.10 or NO. A link such as [[my note]] is text; if it has a comma, put it in quotes.\n\n' +
    'If several devices count at once, a counter adds everything up. A field is a counter if ' +
    'wn.yaml declares it so, or if it began with K++. Other numbers have a conflict then.\n\n' +
    'With --strong, K++ gives each caller the next number, and wn prints it; --json has it in ' +
    'result.values.K. If another caller ' +
    'is faster, wn tries again. The same goes for K--, K+=V and K-=V.\n\n' +
    'If wn.yaml declares a field as strong, the consensus group decides it, as with --strong.';
  static override readonly args = {
    path: Args.string({ required: true, description: 'The file or folder.' }),
    assignment: Args.string({
      required: true,
      multiple: true,
      description: 'K=V, K=, K+=V, K-=V, K++ or K--.',
    }),
  };
  static override readonly flags = {
    ...commitFlags,
    ...secretFlags,
    expect: expectFlag,
    ...ticketFlags,
  };
  static override readonly examples = [
    'wn set tasks/7.md status=doing',
    'wn set tasks/7.md labels+=ci votes++',
    'wn set room.md owner=ann --strong --expect owner=nobody',
    'wn set count.md build++ --strong',
    'wn set count.md build++ --strong --ticket env:WN_TICKET --get values.build',
  ];
  static override readonly result =
    '{commit, hlc, ops, level, values?: {FIELD: VALUE}, replaced?: [{field, value, device, deviceName, time}], …} as in wn commit';

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    if (this.flags.ticket !== undefined) return this.setWithoutCopy();
    const repository = await this.repository();
    const path = repository.printedPath(this.args.path);
    const assignments = withWorkspacePaths(repository, path, this.args.assignment).map(
      parseAssignment,
    );
    const keys = assignments.map(({ key }) => key);
    const words = this.context.inBatch ? [] : textsOfWords(repository, path, assignments);
    const request = { path, assignments, message: this.flags.message ?? null };
    const committed = await askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
      assignFields(this.context, repository, { ...request, takesSecrets }, this.flags),
    );
    if (!this.context.inBatch) await this.warnIfFieldsHidden(repository, path, keys);
    await this.warnIfMistyped(repository, path, assignments);
    for (const [key, text] of words) await this.warnOfSingleItem(path, key, text);
    return commitCommandResult(committed);
  }

  private setWithoutCopy(): Promise<Outcome<CommitCommandResult>> {
    const { message = null, strong, expect = [], timeout: timeoutMs } = this.flags;
    const { path, assignment: assignments } = this.args;
    const change = { path: pathFromTop(path), assignments, message, strong, expect, timeoutMs };
    return withTicket(this.context, this.flags, [], ({ access, token }) =>
      askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
        access.setFields({ ...change, token, takesSecrets }),
      ),
    );
  }

  private async warnIfMistyped(
    { replica }: Repository,
    path: string,
    assignments: readonly Assignment[],
  ): Promise<void> {
    const node = replica.view.entry(path)?.node;
    const known = node === undefined ? [] : [...readFields(replica, node, path).keys()];
    for (const { key, text } of assignments) {
      const twin = known.find(
        (other) => other !== key && other.toLowerCase() === key.toLowerCase(),
      );
      if (twin !== undefined && known.includes(key)) {
        const removing = wn('set', [workspacePath(path), `${twin}=`]);
        await this.notice(say`${path} has both ${twin} and ${key} now; to remove one: ${removing}`);
      }
      if (/^[“„][^“”]*”$/.test(text)) {
        await this.notice(`${key} has the quotes of ${text} in it: type " for quotes`);
      }
    }
  }

  /**
   * Warns that a text of several words became one item of a set, and shows how to split it. Both
   * can be meant: Jekyll reads `tags: ruby web` as two tags, but `Ann Lee` is one name.
   */
  private async warnOfSingleItem(path: string, key: string, text: string): Promise<void> {
    const parts = text.split(text.includes(',') ? ',' : /\s+/).map((part) => part.trim());
    const removal = `${key}-=${JSON.stringify(text)}`;
    const additions = parts.filter((part) => part !== '').map((part) => `${key}+=${part}`);
    const splitting = wn('set', [workspacePath(path), removal, ...additions]);
    await this.notice(say`${key} has “${text}” as one item; to make it several: ${splitting}`);
  }

  private async warnIfFieldsHidden(
    { replica, work }: Repository,
    path: string,
    keys: readonly string[],
  ): Promise<void> {
    const bytes = unlessPathFault(() => readForDecoding(work.dir, path));
    const node = replica.view.entry(path)?.node;
    if (bytes === null || node === undefined) return;
    const why = whyFieldsCannotShow(bytes, keys, textFormOf(replica, node).eol);
    if (why === null) return;
    await this.notice(`${path}: recorded, but the file can’t show it: ${why}`);
  }
}

/** Finds the fields that hold a text of several words, but that the assignments change as sets. */
function textsOfWords(
  { work }: Repository,
  path: string,
  assignments: readonly Assignment[],
): readonly (readonly [key: string, text: string])[] {
  const changes = assignments.filter(({ operator }) => operator === '+=' || operator === '-=');
  const bytes =
    changes.length > 0 && supportsFields(path)
      ? unlessPathFault(() => readForDecoding(work.dir, path))
      : null;
  const decoded = bytes === null ? null : decodeText(bytes);
  const matter = decoded?.ok === true ? parseFrontMatterFields(decoded.text) : null;
  if (matter?.ok !== true) return [];
  return matter.entries.flatMap(({ key, value }) => {
    if (typeof value !== 'string' || !/^[^[].*[\s,]\S/.test(value)) return [];
    const own = changes.filter((change) => change.key === key);
    const isMeant = own.length === 0 || own.some(({ text }) => text.includes(value));
    return isMeant ? [] : [[key, value] as const];
  });
}
