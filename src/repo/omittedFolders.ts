/**
 * The folders that `receive.without` names. This copy folds and passes on their commits as usual, but
 * neither writes their files nor fetches their large contents.
 */
import { CREATION_CHAIN_IDS_MAX } from '../core/limits.js';
import type { NodeId } from '../core/model/ids.js';
import type { Config } from './config/configFiles.js';
import { parseFolderList } from './config/folderList.js';
import { settingOf } from './config/setting.js';
import { key, type Tables } from './index/tables.js';
import type { View } from './view.js';
import { mayHaveOtherSpelling } from '../core/text/nameKey.js';
import { spellingInView } from './spelling.js';

export const WITHOUT = 'receive.without';

/**
 * The setting's value for a copy that writes no files, and fetches a blob only when a command reads it.
 * No tracked folder can have this name, so commands still work on all files.
 */
export const ALL_CONTENTS = '.wn';

/** Also true while a removed setting has yet to be applied. */
export function omitsFolders({ settings, omittedFolders }: Config): boolean {
  return Boolean(settings[WITHOUT]) || omittedFolders !== undefined;
}

/**
 * True if an earlier version has found no folder for this path of the setting. It then stays an exact
 * name until the user sets it again, or an upgrade would take a folder off the disk without a word.
 */
export function isNamedAsWritten({ omittedFolders = [] }: Config, folder: string): boolean {
  return (
    mayHaveOtherSpelling(folder) &&
    omittedFolders.some(({ path, node, byKey }) => path === folder && node === null && !byKey)
  );
}

/** Valid until the view or the configuration changes. */
export class OmittedFolders {
  /** The setting's paths, and those to which their folders have moved since it was applied. */
  readonly paths: readonly string[] = [];
  private readonly view: View;

  constructor({ config, view }: { readonly config: Config; readonly view: View }) {
    this.view = view;
    if (!omitsFolders(config)) return;
    const named = parseFolderList(settingOf(config, WITHOUT)) ?? [];
    const moved = (config.omittedFolders ?? []).flatMap(({ path, node }) => {
      const now = node !== null && named.includes(path) ? view.pathOf(node) : null;
      return now === null || named.some((folder) => isWithin(now, folder)) ? [] : [now];
    });
    const stored = named.map((path) =>
      isNamedAsWritten(config, path) ? path : spellingInView(view, path),
    );
    this.paths = [...new Set([...stored, ...moved])];
  }

  get hasAllContents(): boolean {
    return this.paths.includes(ALL_CONTENTS);
  }

  /** The omitted folder that an item is, or is in. Null if there is none. */
  folderOf({ path, type }: { readonly path: string; readonly type: string }): string | null {
    const isItsFolder = (folder: string): boolean =>
      isWithin(path, folder) && (type === 'folder' || path !== folder);
    return this.paths.find(isItsFolder) ?? null;
  }

  has(item: { readonly path: string; readonly type: string }): boolean {
    return this.paths.length > 0 && this.folderOf(item) !== null;
  }

  /** Judges a deleted worknode by its last place. */
  hasNode(node: NodeId): boolean {
    const { view, paths } = this;
    if (paths.length === 0) return false;
    let [at, below] = [node, ''];
    for (let depth = 0; depth < CREATION_CHAIN_IDS_MAX; depth++) {
      const shown = view.pathOf(at);
      if (shown !== null)
        return this.has({ path: (shown + below).replace(/^\//, ''), type: view.typeOf(node) });
      const { placed } = view.record(at);
      if (placed === null) break;
      [at, below] = [placed.parent, `/${placed.name}${below}`];
    }
    return false;
  }

  /** An omitted folder that exists below this folder. Null if there is none. */
  below(folder: string): string | null {
    const isBelow = (path: string): boolean =>
      path.startsWith(`${folder}/`) && this.view.entry(path)?.type === 'folder';
    return this.paths.find(isBelow) ?? null;
  }

  /**
   * The `candidates` that are folders and have begun or ceased to be omitted, with all that is in them.
   * A move marks only the folder itself as changed.
   */
  *switchedNodes(tables: Tables, candidates: Iterable<NodeId>): Generator<NodeId> {
    const { view } = this;
    const seen = new Set<NodeId>();
    for (const node of candidates) {
      const folder = !seen.has(node) && view.typeOf(node) === 'folder' ? view.entryOf(node) : null;
      if (folder === null || this.has(folder) === tables.has(key.omitted(node))) continue;
      for (const { united } of [folder, ...view.walk(folder.path)])
        for (const each of united) if (seen.size < seen.add(each).size) yield each;
    }
  }
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}
