/** Loads the details of one card, or of any other file: its form, text, history and conflicts. */
import { WnError } from '../../core/errors.js';
import { parseId, type NodeId } from '../../core/model/ids.js';
import type { ViewEntry } from '../../repo/view.js';
import { packBase } from '../../tree/snapshot/entry.js';
import { whyFrontMatterInvalid } from '../../tree/text/invalid.js';
import { readFields } from '../../tree/text/readFields.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { currentBase } from '../../tree/text/renderFile.js';
import type { Repository } from '../../app/workspace/repository.js';
import { CardReader } from './board.js';
import { claimOnCard } from './cardClaims.js';
import { toCardConflict } from './conflicts.js';
import { formFields } from './fieldInfo.js';
import { isTask, summariseFile, type FileSummary } from './fileSummary.js';
import { loadHistory } from './history.js';
import type { Card } from './types.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

/** Throws `not_found` if the text is no id. */
export function parseFileId(id: string): NodeId {
  if (/^[0-9a-hjkmnp-tv-z]{26}$/.test(id)) return parseId(id);
  throw fileIsGone();
}

/** Finds a file by its id. Throws `not_found` if the id is unknown or the file is deleted. */
export function cardFileById({ replica }: Repository, id: string): ViewEntry {
  const entry = replica.view.entryOf(parseFileId(id));
  if (entry?.type === 'file') return entry;
  throw fileIsGone();
}

export function fileIsGone(): WnError {
  return new WnError('not_found', 'this file is no longer here', {
    hint: say`somebody may have deleted it; to look for it: ${wn('log')}`,
  });
}

/** Loads a card with its history. */
export function loadCard(repository: Repository, id: string): Omit<Card, 'conflicts'> {
  const { replica, work } = repository;
  const entry = cardFileById(repository, id);
  const cards = new CardReader(replica, work.schemaInForce());
  const { entries: history, next } = loadHistory(replica, entry);
  return {
    ...readCard(repository, cards, summariseFile(replica, entry)),
    history,
    ...(next !== null && { historyNext: next }),
  };
}

/** A card without its history, which takes long to read. */
export function readCard(repository: Repository, cards: CardReader, file: FileSummary): Card {
  const { replica } = repository;
  const { schema } = cards;
  const { entry } = file;
  const { node, path } = entry;
  const isText = replica.view.content(node).kind === 'text';
  const text = isText ? (fileContentOf(replica, node, path)?.text ?? null) : null;
  const whyNoText = supportsFields(path) ? 'the file isn’t saved as UTF-8, or is too large' : null;
  return {
    ...cards.summarise(file),
    fields: file.fields,
    version: isText ? Buffer.from(packBase(currentBase(replica, node))).toString('base64url') : '',
    body: text === null ? null : bodyText(path, text),
    isTask: isTask(schema, file),
    mayEdit: replica.author.may(['write'], [node]),
    problem: text === null ? whyNoText : whyFrontMatterInvalid(path, text, schema),
    form: supportsFields(path) ? formFields(schema, path, readFields(replica, node, path)) : [],
    claim: claimOnCard(repository, entry),
    history: [],
    conflicts: cards.conflictsOf(node).map((found) => toCardConflict(replica, found)),
  };
}
