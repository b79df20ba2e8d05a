/** Sorts files into columns by the value of a field. */
import { supportsFields } from '../../tree/text/renderFields.js';
import { findItems } from '../../app/results/finding.js';
import { schemaForReading } from '../../app/results/worknode.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { CardLines } from './cardLines.js';
import { declaredFields } from './fieldInfo.js';
import type { Board, CardLine, Json } from './types.js';

/**
 * A file is a card if it has the field `by`, or if `wn.yaml` declares that field for it. `words` are
 * a query, as in `wn list`.
 */
export function boardOf(
  repository: Repository,
  by: string,
  words: readonly string[],
  nowMs: number,
  lines: CardLines,
): Board {
  lines.refresh();
  const schema = schemaForReading(repository.work);
  const columns = new Map<string, { readonly value: Json; readonly cards: CardLine[] }>();
  const cardsIn = (value: Json): CardLine[] => {
    const name = JSON.stringify(value);
    const column = columns.get(name) ?? { value, cards: [] };
    columns.set(name, column);
    return column.cards;
  };
  const declared = declaredFields(schema).find(({ name }) => name === by);
  for (const value of declared?.values ?? []) cardsIn(value);
  const without: CardLine[] = [];
  for (const item of findItems(repository, words, nowMs, () => lines.entries)) {
    if (!supportsFields(item.path)) continue;
    const line = lines.of(item);
    const value = line.fields[by] ?? null;
    if (value !== null) cardsIn(value).push(line);
    else if (schema.fieldOf(item.path, null, by) !== null) without.push(line);
  }
  const rest = without.length > 0 ? [{ value: null, cards: without }] : [];
  return { by, columns: [...columns.values(), ...rest] };
}
