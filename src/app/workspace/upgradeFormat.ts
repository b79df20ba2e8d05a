/** Turns on format 4, which has members and owners, and keeps commits small in a large team. */
import { WnError } from '../../core/errors.js';
import { BARRIER_OP, FORMAT_FOR_TEAMS } from '../../core/model/op.js';
import { repositoryFormat } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Repository } from './repository.js';

export interface FormatUpgrade {
  readonly from: number;
  readonly to: number;
  /** False after a dry run, and if the workspace had the format already. */
  readonly upgraded: boolean;
}

export function mayUpgradeFormat({ author, root }: Replica): boolean {
  return author.may(['admin'], [root]);
}

/**
 * Commits the upgrade, unless the workspace has it. Every copy that folds the commit moves along.
 * Throws `denied` if this device is no administrator.
 */
export async function upgradeFormat(
  { replica, own }: Repository,
  { dryRun = false }: { readonly dryRun?: boolean } = {},
): Promise<FormatUpgrade> {
  const to = FORMAT_FOR_TEAMS;
  if (replica.history.hasTeamFormat) return { from: to, to, upgraded: false };
  if (!mayUpgradeFormat(replica)) {
    throw new WnError('denied', 'only an administrator of the workspace can upgrade its format', {
      safe: 'nothing was changed',
      hint: 'run the command on a device with the right admin, such as the one that made the workspace',
    });
  }
  // The file is ahead of the history if an earlier try was killed.
  const from = Math.min(repositoryFormat(replica.ports.storage) ?? 1, to - 1);
  if (dryRun) return { from, to, upgraded: false };
  await own.change(`upgrade to format ${to}; earlier versions must update wn`, (draft) => {
    draft.add({ op: 'format', version: to });
    // In a commit of its own: earlier programs ask for an update only once they have folded the op above.
    draft.nextRight();
    draft.add(BARRIER_OP);
  });
  return { from, to, upgraded: true };
}
