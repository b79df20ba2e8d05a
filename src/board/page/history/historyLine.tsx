/** One change in people's words, such as “ann moved it to done”, with a button that undoes it. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

import type { Card, ChangedFile, ChangePhrase, HistoryEntry } from '../../api.js';
import { undoChange } from '../data/actions.js';
import { linkTo } from '../data/address.js';
import { pluralWithCount, showAuthor } from '../data/format.js';
import { Avatar } from '../parts/person.js';
import { showDateAndTime, showTimeAgo } from '../parts/time.js';
import { Differences } from './differences.js';
import { Version } from './version.js';

interface Props {
  readonly entry: HistoryEntry;
  /** Present in a file's own history, which needn't name the file. */
  readonly card?: Card;
  readonly mayUndo: boolean;
  readonly nowMs: number;
}

export function HistoryLine({ entry, card, mayUndo, nowMs }: Props) {
  const { commit, by, time, message, changed, files, event } = entry;
  const isOfOneFile = card !== undefined;
  const [shown, setShown] = useState<Detail | null>(null);
  const [first] = changed;
  const isOfMany = !isOfOneFile && (changed.length > 1 || files === null);
  const count = files === null ? 'very many files' : pluralWithCount(files, 'file');
  const summary = isOfMany ? `changed ${count}` : first && sentence(first.phrases, null).join('');
  const edited = changed.filter(({ hasDifferences }) => hasDifferences);
  return (
    <li class="change">
      <Avatar name={showAuthor(by)} isNamed />
      <div>
        <p>
          <strong>
            <bdi>{showAuthor(by)}</bdi>
          </strong>{' '}
          {event ?? (isOfMany || isOfOneFile ? summary : first && <FileSentence file={first} />)}
        </p>
        {isOfMany && (
          <ul class="soft">
            {changed.map((file) => (
              <li>
                <FileSentence file={file} />
              </li>
            ))}
            {(files === null || files > changed.length) && <li>…</li>}
          </ul>
        )}
        <p class="soft small">
          <time dateTime={time} title={showDateAndTime(time)}>
            {showTimeAgo(time, nowMs)}
          </time>
          {message && (
            <>
              {' '}
              · <bdi>{message}</bdi>
            </>
          )}
          {isOfOneFile && files !== 1 && ` · part of a change to ${count}`}
          {edited.length > 0 && <Toggle what="changes" shown={shown} onShow={setShown} />}
          {card?.body != null && <Toggle what="version" shown={shown} onShow={setShown} />}
        </p>
        {shown === 'version' && card && <Version card={card} commit={commit} />}
        {shown === 'changes' &&
          edited.map(({ id, title }) => (
            <Differences key={id} commit={commit} file={id} title={isOfMany ? title : null} />
          ))}
      </div>
      {entry.undoable && mayUndo && (
        <button
          type="button"
          class="quiet"
          aria-label={`Undo: ${summary}`}
          onClick={() => void undoChange(commit)}
        >
          Undo
        </button>
      )}
    </li>
  );
}

type Detail = 'changes' | 'version';

interface ToggleProps {
  readonly what: Detail;
  readonly shown: Detail | null;
  readonly onShow: (what: Detail | null) => void;
}

function Toggle({ what, shown, onShow }: ToggleProps) {
  const isOpen = what === shown;
  return (
    <>
      {' · '}
      <button
        type="button"
        class="link"
        aria-expanded={isOpen}
        onClick={() => onShow(isOpen ? null : what)}
      >{`${isOpen ? 'Hide' : 'Show'} ${what}`}</button>
    </>
  );
}

function FileSentence({ file: { id, title, isThere, phrases } }: { file: ChangedFile }) {
  const name = <bdi>{title}</bdi>;
  return <>{sentence(phrases, isThere ? <a {...linkTo({ card: id })}>{name}</a> : name)}</>;
}

const PHRASES_MAX = 4;

/** Names the file in the first phrase, unless `name` is null. */
function sentence<Name extends ComponentChildren>(
  phrases: readonly ChangePhrase[],
  name: Name | null,
): (string | Name)[] {
  const parts = phrases.slice(0, PHRASES_MAX).flatMap(({ verb, preposition, rest }, at) => {
    const joint = at === 0 ? '' : at === phrases.length - 1 ? ' and ' : ', ';
    const unnamed = preposition === '' ? ' it' : '';
    const file =
      at === 0 && name !== null ? [preposition === '' ? ' ' : ` ${preposition} `, name] : [unnamed];
    return [joint + verb, ...file, rest === '' ? '' : ` ${rest}`];
  });
  return phrases.length > PHRASES_MAX ? [...parts, ' and more'] : parts;
}
