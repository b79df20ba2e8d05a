/**
 * The folders that `receive.without` names, and those beside the ones of `receive.only`. This copy folds
 * and passes on their commits as usual, but neither writes their files nor fetches their large contents.
 */
import { WnError } from '../core/errors.js';
import { wn } from '../core/hints/commandLine.js';
import { named as namedPath, say, type UserText } from '../core/phrase.js';
import { CREATION_CHAIN_IDS_MAX } from '../core/limits.js';
import type { NodeId } from '../core/model/ids.js';
import type { Config } from './config/configFiles.js';
import { parseFolderList } from './config/folderList.js';
import { settingOf } from './config/setting.js';
import { key, type Tables } from './index/tables.js';
import type { View } from './view.js';
import { mayHaveOtherSpelling, isAtOrIn } from '../core/text/nameKey.js';
import { spellingInView } from './spelling.js';

export const WITHOUT = 'receive.without';
export const ONLY = 'receive.only';

/**
 * The setting's value for a copy that writes no files, and fetches a blob only when a command reads it.
 * No tracked folder can have this name, so commands still work on all files.
 */
export const ALL_CONTENTS = '.wn';

/** Also true while a removed setting has yet to be applied. */
export function omitsFolders(
  config: Pick<Config, 'settings' | 'omittedFolders' | 'chosenFolders'>,
): boolean {
  const { settings, omittedFolders, chosenFolders } = config;
  return Boolean(settings[WITHOUT] || settings[ONLY] || omittedFolders || chosenFolders);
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
  /** The paths of `receive.without`, and those to which their folders have moved since it was applied. */
  readonly named: readonly string[] = [];
  /** The paths of `receive.only`. They don't follow their folders. */
  readonly chosen: readonly string[] = [];
  /** The folders that lead to the chosen ones, with the top. This copy has their files, too. */
  private readonly above = new Set<string>();
  private readonly view: View;

  constructor({ config, view }: { readonly config: Config; readonly view: View }) {
    this.view = view;
    if (!omitsFolders(config)) return;
    const named = parseFolderList(settingOf(config, WITHOUT)) ?? [];
    const moved = (config.omittedFolders ?? []).flatMap(({ path, node }) => {
      const now = node !== null && named.includes(path) ? view.pathOf(node) : null;
      return now === null || named.some((folder) => isAtOrIn(now, folder)) ? [] : [now];
    });
    const stored = named.map((path) =>
      isNamedAsWritten(config, path) ? path : spellingInView(view, path),
    );
    this.named = [...new Set([...stored, ...moved])];
    const chosen = parseFolderList(settingOf(config, ONLY)) ?? [];
    this.chosen = chosen.map((path) => spellingInView(view, path));
    for (const path of this.chosen)
      for (const folder of ['', ...foldersOn(path).slice(0, -1)])
        if (!this.isChosen(folder)) this.above.add(folder);
  }

  get isEmpty(): boolean {
    return this.named.length + this.chosen.length === 0;
  }

  /** The topmost omitted folders. Those of `receive.without` needn't exist. */
  get paths(): readonly string[] {
    const beside = [...this.above]
      .flatMap((folder) => this.view.children(folder) ?? [])
      .filter(({ path, type }) => type === 'folder' && this.unchosenFolderOf(path) === path)
      .map(({ path }) => path);
    const named = this.named.filter((path) => this.unchosenFolderOf(path) === null);
    return [...named, ...beside];
  }

  /** The chosen folders that the view doesn't have. */
  get missing(): readonly string[] {
    return this.chosen.filter((path) => this.view.entry(path)?.type !== 'folder');
  }

  get hasAllContents(): boolean {
    return this.named.includes(ALL_CONTENTS);
  }

  /** The setting because of which this omitted folder is omitted. */
  settingFor(folder: string): typeof WITHOUT | typeof ONLY {
    return this.unchosenFolderOf(folder) === null ? WITHOUT : ONLY;
  }

  /** The omitted folder that an item is, or is in. Null if there is none. */
  folderOf({ path, type }: { readonly path: string; readonly type: string }): string | null {
    const folder = type === 'folder' ? path : path.slice(0, Math.max(0, path.lastIndexOf('/')));
    return (
      this.unchosenFolderOf(folder) ?? this.named.find((each) => isAtOrIn(folder, each)) ?? null
    );
  }

  has(item: { readonly path: string; readonly type: string }): boolean {
    return !this.isEmpty && this.folderOf(item) !== null;
  }

  /** Judges a deleted worknode by its last place. */
  hasNode(node: NodeId): boolean {
    const { view } = this;
    if (this.isEmpty) return false;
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
    return (this.above.has(folder) ? this.paths : this.named).find(isBelow) ?? null;
  }

  /**
   * The `candidates` that are folders and have begun or ceased to be omitted, with all that is in them.
   * A move marks only the folder itself as changed. If it moves to or from the way to a chosen folder,
   * it may stay while folders in it switch.
   */
  *switchedNodes(tables: Tables, candidates: Iterable<NodeId>): Generator<NodeId> {
    const { view } = this;
    const seen = new Set<NodeId>();
    const checked = new Set<NodeId>();
    for (const pending = [...candidates]; pending.length > 0;) {
      const node = pending.pop()!;
      if (seen.has(node) || checked.has(node) || view.typeOf(node) !== 'folder') continue;
      checked.add(node);
      const folder = view.entryOf(node);
      if (folder === null) continue;
      const isOmitted = this.has(folder);
      if (isOmitted !== tables.has(key.omitted(node))) {
        for (const { united } of [folder, ...view.walk(folder.path)])
          for (const each of united) if (seen.size < seen.add(each).size) yield each;
      } else if (!isOmitted && this.chosen.length > 0) {
        for (const { type, united } of view.children(folder.path) ?? [])
          if (type === 'folder') pending.push(...united);
      }
    }
  }

  private isChosen(folder: string): boolean {
    return this.chosen.some((chosen) => isAtOrIn(folder, chosen));
  }

  /** The topmost folder on this path that is neither chosen nor above a chosen one. */
  private unchosenFolderOf(folder: string): string | null {
    if (this.chosen.length === 0 || folder === '' || this.isChosen(folder)) return null;
    return foldersOn(folder).find((each) => !this.above.has(each)) ?? null;
  }
}

/** `a`, `a/b` and `a/b/c` for `a/b/c`. */
function foldersOn(path: string): readonly string[] {
  return path.split('/').map((_, index, names) => names.slice(0, index + 1).join('/'));
}

/** What to type so that this copy gets an omitted folder. */
export function hintToReceive(omitted: OmittedFolders, folder: string): UserText {
  return wn('config', [omitted.settingFor(folder)], { unset: true });
}

/** Says that a chosen folder is missing, as after a rename. */
export class MissingFolderError extends WnError {
  constructor(folder: string) {
    super(
      'failed',
      say`this copy has only chosen folders, and the workspace has no folder ${namedPath(folder)}`,
      {
        hint: say`if it has another name now, choose that: ${wn('config', [ONLY, 'FOLDER'])}`,
      },
    );
  }

  /** Null if this view has all chosen folders. */
  static of(source: { readonly config: Config; readonly view: View }): MissingFolderError | null {
    const [folder] = new OmittedFolders(source).missing;
    return folder === undefined ? null : new MissingFolderError(folder);
  }
}
