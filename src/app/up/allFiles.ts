/** A folder that goes up syncs files of any kind: the preview before the question, and the setting. */
import { adviceText } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { sizeText } from '../../core/text/sizes.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { withoutLargeOrSecret } from '../../tree/scan/accidents.js';
import { packageFoldersAmong } from '../../tree/scan/packageFolders.js';
import { hasOwnLimits } from '../../tree/scan/largeFiles.js';
import { scan } from '../../tree/scan/scan.js';
import { explainIgnored } from '../../tree/scan/whyIgnored.js';
import { TreeEntries } from '../../tree/snapshot/entries.js';
import { packageAdvice } from '../findings/packageAdvice.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { openFolder } from '../workspace/openFolder.js';
import { ScanSecrets } from '../../tree/scan/scanSecrets.js';

const ALL_FILES = 'up.allFiles';

/** For the refused paths, and again for the ignored ones. */
const SHOWN_MAX = 10;

/** Turns the setting on, unless the user has chosen it or a limit. */
export async function allowAllFiles(replica: Replica): Promise<void> {
  if (hasOwnLimits(replica.config) || Object.hasOwn(replica.config.settings, ALL_FILES)) return;
  await replica.transact(() =>
    replica.configure((config) => ({
      ...config,
      settings: { ...config.settings, [ALL_FILES]: true },
    })),
  );
}

/** Lines that say what `wn up` would sync of the current folder, which is no workspace yet. */
export function previewFolder(context: Context): readonly UserText[] {
  const dir = openFolder(context, context.cwd);
  const state = { entries: new TreeEntries(), leftovers: new Set<string>() };
  const found = scan(dir, state, { nowMs: context.clock.wallMs() });
  const moves = { moved: new Map(), ambiguous: [], doubtful: new Set<string>() };
  const [folder, consent] = [{ dir, replica: { config: { settings: {} } } }, { allFiles: true }];
  const secrets = new ScanSecrets(folder, { found, moves }, consent);
  const { added, refused } = withoutLargeOrSecret(
    { ...folder, state, secrets },
    { found, moves },
    consent,
  ).found;
  const files = added.filter(({ type }) => type !== 'folder');
  const bytes = files.reduce((sum, { stat }) => sum + stat.size, 0);
  // People miss their own folders, not the hidden files of programs.
  const isHidden = (path: string): number => Number(/(?:^|\/)\./.test(path));
  const ignored = found.ignored
    .filter((path) => path !== '.git')
    .sort((a, b) => isHidden(a) - isHidden(b));
  const shown = [
    ...refused.slice(0, SHOWN_MAX),
    ...explainIgnored(dir, state, ignored.slice(0, SHOWN_MAX)),
  ];
  const more = refused.length + ignored.length - shown.length;
  return [
    `to sync: ${countWithNoun(files.length, 'file')}, ${sizeText(bytes)}`,
    ...shown.map(({ path, why }) => say`${path} stays behind: ${why}`),
    ...(more > 0
      ? [
          say`… and ${countWithNoun(more, 'more path')}; later, ${wn('status', [asTyped('PATH')])} says why`,
        ]
      : []),
    ...packageAdvice(packageFoldersAmong(added, moves)).map(adviceText),
  ];
}
