/** Git's flags of `wn status`. */
import type { Interfaces } from '@oclif/core';
import { conflictMarks } from '../../app/conflicts/conflictMarks.js';
import type { Repository } from '../../app/workspace/repository.js';
import { orNull } from '../../core/errors.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import { statOf } from '../../tree/write/onDisk.js';
import { Flags } from '../flags.js';
import type { ShortStatusOptions } from '../render/shortStatus.js';

export const shortStatusFlags = {
  short: Flags.boolean({
    char: 's',
    description: 'Print only the changed files and those with conflicts, as Git does.',
  }),
  porcelain: Flags.boolean({ description: 'Like --short, with paths from the workspace’s top.' }),
  null: Flags.boolean({ char: 'z', description: 'Like --porcelain, with NUL after each path.' }),
  ignored: Flags.boolean({ description: 'Also list the files that a rule ignores.' }),
  'no-untracked': Flags.boolean({ description: 'With --short: leave out new files.' }),
  branch: Flags.boolean({
    char: 'b',
    description: 'With --short: begin with the numbers of commits to send and to receive.',
  }),
};

/** Null for the usual output. */
export async function shortStatusOptions(
  repository: Repository,
  { changes, refused, ignored = [] }: Pick<WorkDirStatus, 'changes' | 'refused' | 'ignored'>,
  flags: Interfaces.InferredFlags<typeof shortStatusFlags>,
  under: readonly string[] | undefined,
): Promise<ShortStatusOptions | null> {
  const isForScript = flags.porcelain || flags.null;
  if (!isForScript && !flags.short && !flags['no-untracked']) return null;
  const kindOf = (path: string): 'folder' | 'committed' | 'new' => {
    const entry = repository.replica.view.entry(path);
    if ((statOf(repository.work.dir, path)?.kind ?? entry?.type) === 'folder') return 'folder';
    return entry === null ? 'new' : 'committed';
  };
  const conflicts = await conflictMarks(repository, under);
  const paths = [...changes, ...refused, ...ignored].map(({ path }) => path);
  return {
    conflicts,
    showsBranch: flags.branch,
    from: isForScript ? '' : (orNull(() => repository.path('.')) ?? ''),
    showsNew: !flags['no-untracked'],
    showsIgnored: flags.ignored,
    endsWithNul: flags.null,
    kinds: new Map([...paths, ...conflicts.keys()].map((path) => [path, kindOf(path)])),
  };
}
