/**
 * Secrets that scripts use by name. They are in `secrets.yaml` beside the device's key, and never
 * in the workspace:
 *
 *   RELEASE_TOKEN:
 *     value: Bearer abc
 *     for: [https://hooks.example/]
 */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { errnoOf } from '../../node/disk/faults.js';
import { checkPrivateMode } from '../../node/disk/trustedRoot.js';
import { deviceHomeFolder } from '../../node/home.js';
import { isList, isMap, type FieldValue } from '../../tree/fields/field.js';
import { yamlNodeValue, parseYaml } from '../../tree/fields/yaml.js';
import { expectText } from './stepArguments.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';

export interface SecretHeader {
  readonly header: string;
  readonly value: string;
}

const FILE = 'secrets.yaml';

/**
 * Looks up the secret for each header in `wanted`. Throws `denied` if a secret is missing or isn't
 * allowed for this URL.
 */
export function resolveSecretHeaders(
  wanted: Readonly<Record<string, unknown>>,
  url: URL,
  env: Environment,
): readonly SecretHeader[] {
  const names = Object.entries(wanted);
  if (names.length === 0) return [];
  const file = join(deviceHomeFolder(env), FILE);
  const known = readSecrets(file);
  return names.map(([header, given]) => {
    const name = expectText(given, 'the name of a secret');
    const secret = known.get(name);
    const [value, prefixes] = isMap(secret ?? null) ? parseSecret(secret as Table) : [null, []];
    if (value === null) throw refused(`there is no secret ${name} on this machine`, file);
    if (!prefixes.some((prefix) => isBelow(url, prefix))) {
      throw refused(`the secret ${name} isn't for ${url.origin}`, file);
    }
    return { header: header.toLowerCase(), value };
  });
}

type Table = ReadonlyMap<string, FieldValue>;

function parseSecret(secret: Table): readonly [value: string | null, prefixes: readonly string[]] {
  const [value = null, prefixes = []] = [secret.get('value'), secret.get('for')];
  const all = isList(prefixes) ? prefixes : [prefixes];
  const texts = all.filter((prefix): prefix is string => typeof prefix === 'string');
  return [value === null || typeof value === 'object' ? null : String(value), texts];
}

/**
 * Compares parsed URLs, because as text `https://a.example.evil` starts with `https://a.example`.
 */
function isBelow(url: URL, prefix: string): boolean {
  if (!URL.canParse(prefix)) return false;
  const { origin, pathname } = new URL(prefix);
  const folder = pathname.endsWith('/') ? pathname : `${pathname}/`;
  return url.origin === origin && `${url.pathname}/`.startsWith(folder);
}

function readSecrets(file: string): Table {
  let text: string;
  try {
    checkPrivateMode(file, statSync(file));
    text = decodeSettingsFile(readFileSync(file));
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return new Map();
    throw error;
  }
  const parsed = parseYaml(text);
  const all = parsed.ok ? yamlNodeValue(parsed.doc.contents) : undefined;
  if (all !== undefined && isMap(all)) return all;
  throw new WnError('invalid', `${file} isn't a table of secrets`, {
    hint: 'no secret was used; write NAME: {value: TEXT, for: [ADDRESS]}',
  });
}

function refused(what: string, file: string): WnError {
  return new WnError('denied', what, {
    safe: 'nothing was sent',
    hint: `the user of this worker can add it to ${file}`,
  });
}
