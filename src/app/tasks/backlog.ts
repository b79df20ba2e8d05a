/**
 * Describes the folder of Backlog.md in `wn.yaml`, so that both programs work on the same files and
 * find the same tasks ready. Backlog.md doesn't let a parent block its subtasks, so no `parent` is
 * declared.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orNull, tryOr } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { declareTypes, folderPattern } from '../../tree/fields/declareTypes.js';
import { isList, type FieldValue } from '../../tree/fields/field.js';
import { parseYaml, yamlNodeValue } from '../../tree/fields/yaml.js';
import { joinPath, whyUnsafePath } from '../../tree/paths/names.js';

/** The configuration in a project's top folder, beside the folder with the tasks. */
const PROJECT_CONFIG = 'backlog.config.yml';
const STATUSES = ['To Do', 'In Progress', 'Done'];

type Config = (key: string) => FieldValue;

/** Returns the folder of Backlog.md in the workspace at `root`, or null if there is none. */
export function declareBacklog(dir: WorkDir, root: string): string | null {
  const configAt = (path: string): Config | null => configIn(orNull(() => dir.read(path)));
  const project = configAt(PROJECT_CONFIG);
  const named = project?.('backlog_directory');
  const own = typeof named === 'string' && whyUnsafePath(named) === null ? [named] : [];
  const above = join(root, '..', PROJECT_CONFIG);
  for (const folder of [...own, '', 'backlog', '.backlog']) {
    if (dir.stat(joinPath(folder, 'tasks'))?.kind !== 'folder') continue;
    const config =
      configAt(joinPath(folder, 'config.yml')) ??
      configAt(joinPath(folder, 'config.yaml')) ??
      (folder === '' ? configIn(tryOr(null, () => readFileSync(above))) : project);
    if (config === null) continue;
    // A broken `wn.yaml` must not stop `wn init`. `wn status` reports it.
    return orNull(() => (declareTypes(dir, typesOf(folder, config)), folder));
  }
  return null;
}

function typesOf(folder: string, config: Config): Record<string, object> {
  const listed = wordsIn(config('statuses'));
  const statuses = listed.length > 0 ? listed : STATUSES;
  const [prefix = 'task'] = wordsIn(config('task_prefix')).filter((word) => /^\w+$/.test(word));
  const first = wordsIn(config('default_status')).find((word) => statuses.includes(word));
  const priorities = wordsIn(config('priorities')).map((word) => word.toLowerCase());
  const top = folderPattern(folder);
  const names = { id: 'id', blocked_by: 'dependencies' };
  return {
    task: {
      match: `${top}tasks/${prefix.toLowerCase()}-*.md`,
      task: { ...names, open: 'any', done: statuses.slice(-1) },
      fields: {
        status: { values: statuses, default: first ?? statuses[0] },
        dependencies: { type: 'set' },
        ...(priorities.length > 0 && { priority: { values: priorities } }),
      },
    },
    completed: {
      match: `${top}completed/${prefix.toLowerCase()}-*.md`,
      task: { ...names, done: 'any' },
    },
    shelved: { match: [`${top}drafts/**`, `${top}archive/**`], task: { open: [] } },
  };
}

function wordsIn(value: FieldValue): readonly string[] {
  return (isList(value) ? value : [value]).filter((word) => typeof word === 'string');
}

/** Backlog.md reads its configuration line by line, so one bad line doesn't hide the others. */
function configIn(bytes: Uint8Array | null): Config | null {
  const parts = bytes === null ? [] : decodeSettingsFile(bytes).split(/^\ufeff?(?=\w)/m);
  const config: Config = (key) => {
    const parsed = parseYaml(parts.find((part) => part.startsWith(`${key}:`)) ?? '');
    return (parsed.ok ? yamlNodeValue(parsed.doc.get(key, true) ?? null) : null) ?? null;
  };
  return parts.some((part) => /^project_?name:/i.test(part)) ? config : null;
}
