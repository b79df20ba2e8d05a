/** The moments of a purge at which the layers above have work to do. */
import type { PurgedNames } from '../../repo/purge/api.js';
import type { PurgedFiles } from './purgedFiles.js';

export type PurgeStep =
  /** Before the history loses the names. */
  | { readonly step: 'erasing'; readonly names: PurgedNames }
  /** Before the purged files leave the folder. */
  | { readonly step: 'releasing'; readonly files: PurgedFiles }
  /** After each update of the files, in a workspace that has a purge. */
  | { readonly step: 'updated'; readonly withheld: readonly string[] };
