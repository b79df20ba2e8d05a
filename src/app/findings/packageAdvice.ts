/** Words the folders of installed packages, and asks at a terminal before a commit takes them. */
import { adviceText, WnError, type Advice } from '../../core/errors.js';
import { shell, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { PackageFolder } from '../../tree/scan/packageFolders.js';
import { firstFew } from '../../core/text/firstFew.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { markToldOnce, withoutTold } from '../workspace/untoldFile.js';

const FOLDERS_NAMED_MAX = 3;

export interface PackageAdvice extends Advice {
  readonly subject: string;
  readonly repair: UserText;
}

/** One for each line of `.wnignore`, since a project may have hundreds of folders `__pycache__`. */
export function packageAdvice(
  folders: readonly PackageFolder[],
  state: 'new' | 'committed' = 'new',
): readonly PackageAdvice[] {
  return [...Map.groupBy(folders, ({ line }) => line)].map(([line, ofLine]) => {
    const paths = ofLine.map(({ path }) => path);
    const [hold, them] = paths.length === 1 ? ['holds', 'it'] : ['hold', 'them'];
    const names = firstFew(paths, FOLDERS_NAMED_MAX);
    const what = `${hold} installed packages or caches`;
    const purpose = state === 'new' ? `to leave ${them} out` : `to stop syncing ${them}`;
    return {
      subject: paths[0]!,
      message: state === 'new' ? `${names} ${what}` : `committed ${names}, which ${what}`,
      repair: say`${purpose}, add the line ${shell`${line}`} to ${workspacePath('.wnignore')}`,
    };
  });
}

/** Only call this if `context.interactive`. Throws `mass_change` unless the user agrees. */
export async function confirmPackages(
  context: Context,
  replica: Replica,
  folders: readonly PackageFolder[] = [],
): Promise<void> {
  const unconfirmed = withoutTold(replica, 'packages', folders);
  if (unconfirmed.length === 0) return;
  const advice = packageAdvice(unconfirmed);
  for (const each of advice) await warnEvenIfQuiet(context, adviceText(each));
  const folder = unconfirmed.length === 1 ? 'that folder' : 'those folders';
  const text = `The history keeps all that you commit. Commit ${folder}, too`;
  if (await context.prompter.confirm(context, { text, flag: '--force' }))
    return markToldOnce(replica, 'packages', unconfirmed);
  const lines = advice.length === 1 ? 'that line' : 'those lines';
  throw new WnError('mass_change', 'nothing was committed', {
    hint: say`add ${lines} to ${workspacePath('.wnignore')}, and run the command again`,
  });
}
