/** Asks the user at a terminal before a commit of a save that may come from an old buffer. */
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { findOldBufferSaves, putChangesBack, isHeld } from '../../tree/commit/staleSavePolicy.js';
import { lackedLines } from '../results/staleSave.js';
import { oldBuffersForGroup } from '../strong/oldBuffers.js';
import { messageLine, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** Returns the answers as options for the commit. Without a terminal, there are none. */
export async function askAboutSaves(
  context: Context,
  repository: Repository,
  under?: readonly string[],
  isStrong = false,
): Promise<Pick<CommitOptions, 'staleSaveAnswers'>> {
  if (!context.interactive) return {};
  const { stderr, prompter } = context;
  const { own } = repository;
  const staleSaveAnswers = new Map<string, boolean>();
  const saves = isStrong
    ? await oldBuffersForGroup(repository, under)
    : findOldBufferSaves(own, await own.treeState(), under);
  for (const save of saves) {
    const { path, dropped, revived } = save;
    const warning = `${path} lacks changes of another device. Your editor may have shown an old version.`;
    const lines = lackedLines(dropped, revived).map((line) => `  ${escapeTerminal(line)}\n`);
    await stderr.write(messageLine(stderr, warning) + lines.join(''));
    // A mere Enter takes back a colleague's change only where a script's commit would do so, too.
    const text = 'Restore the lines (no keeps your save)';
    const question = { text, flag: '--force', isYesUsual: isStrong || isHeld(save) };
    const putsBack = await prompter.confirm(context, question);
    const isBack = putsBack && !isStrong && (await putChangesBack(own, save));
    staleSaveAnswers.set(path, putsBack && !isBack);
  }
  return { staleSaveAnswers };
}
