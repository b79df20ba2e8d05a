/** Says that a backup, bundle or export lacks old versions of large files. */
import { oldVersionsText, type WithOldVersionsLeftOut } from '../../app/results/oldVersions.js';
import type { TextOutput } from '../output.js';

export function renderOldVersionsLeftOut(
  { oldVersionsLeftOut }: WithOldVersionsLeftOut,
  out: TextOutput,
): void {
  if (oldVersionsLeftOut === undefined) return;
  out.line`${out.style.yellow('!')} it lacks ${oldVersionsText(oldVersionsLeftOut)}, as this copy does`;
}
