/** The question before an undo or redo that deletes most files. */
import { wn } from '../../core/hints/commandLine.js';
import type { Replica } from '../../repo/replica.js';
import type { UndoOptions } from '../../tree/history/undo.js';
import { shownMessageOf } from '../../tree/history/quotedMessages.js';
import { confirmDeletion } from '../workspace/confirmDeletion.js';
import type { Context } from '../workspace/context.js';

const SUBJECT_CHARS_MAX = 40;

/** Empty where nobody is asked. */
export function undoConfirmation(
  context: Context,
  replica: Replica,
  { yes, keep = false }: { readonly yes: boolean; readonly keep?: boolean },
  wayBack: 'redo' | 'undo',
): UndoOptions {
  if (yes || !context.interactive) return {};
  return {
    confirm: (ref, ops) => {
      const [subject = ''] = (shownMessageOf(replica, ref) ?? '').split('\n');
      const isNamed = subject !== '' && subject.length <= SUBJECT_CHARS_MAX;
      return confirmDeletion(context, replica, {
        action: wayBack === 'undo' ? 'This redo' : isNamed ? `Undoing "${subject}"` : 'This undo',
        paths: ops.flatMap((op) =>
          op.op === 'delete' ? (replica.view.pathOf(op.node) ?? []) : [],
        ),
        ...(keep && { where: 'on every other device' }),
        wayBack: wn(keep ? 'commit' : wayBack),
      });
    },
  };
}
