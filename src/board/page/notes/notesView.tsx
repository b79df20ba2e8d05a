/** All files of the workspace: as a tree, or those that a search finds. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { NoteSearch } from '../../api.js';
import { linkTo, navigateTo, type PageState } from '../data/address.js';
import { queueNewCard } from '../data/edits.js';
import { folderOf } from '../data/files.js';
import { pluralWithCount } from '../data/format.js';
import { concernsFiles, useLastData, useQuery } from '../data/query.js';
import { useStore } from '../data/store.js';
import { IconButton } from '../parts/icons.js';
import { SearchBox } from '../parts/searchBox.js';
import { currentFolder, FileTree } from './fileTree.js';

export function NotesView({
  pageState: { search, card },
  mayWrite,
}: {
  pageState: PageState;
  mayWrite: boolean;
}) {
  const [isAdding, setAdding] = useState(false);
  return (
    <main class="notes">
      <h1 class="hidden">Notes</h1>
      <div class="notes-side">
        <div class="row notes-tools">
          <SearchBox part="search" label="Search" placeholder="Search names and text" />
          {mayWrite && (
            <IconButton
              icon="add"
              label="New note"
              title="New note"
              onClick={() => setAdding(!isAdding)}
            />
          )}
        </div>
        {isAdding && <NewNoteForm onClose={() => setAdding(false)} />}
        <div class="notes-list">
          {search.trim() === '' ? (
            <FileTree open={card} />
          ) : (
            <SearchHits words={search} open={card} />
          )}
        </div>
      </div>
      {card === '' && <p class="notes-blank">Choose a file, or search for words in it.</p>}
    </main>
  );
}

function SearchHits({ words, open }: { words: string; open: string }) {
  const loaded = useQuery<NoteSearch>(`search?${new URLSearchParams({ words })}`, concernsFiles);
  const found = useLastData(loaded);
  if (found === undefined)
    return <p class="notes-count">{loaded.refusal?.message ?? 'Searching …'}</p>;
  const { hits, total } = found;
  const count = total === 0 ? 'No file has all these words' : pluralWithCount(total, 'file');
  return (
    <>
      <p class="notes-count" role="status">
        {total > hits.length ? `The first ${hits.length} of ${count}` : count}
      </p>
      <ul aria-label="Search results">
        {hits.map(({ id, path, title, excerpt }) => (
          <li key={id}>
            <a class="hit" aria-current={id === open} {...linkTo({ card: id })}>
              <strong dir="auto">{title}</strong>
              <span class="soft small cut" dir="auto">
                {folderOf(path)}
              </span>
              <span class="excerpt" dir="auto">
                {excerpt.map(({ text, isMarked }) => [isMarked ? <mark>{text}</mark> : text, ' '])}
              </span>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function NewNoteForm({ onClose }: { onClose: () => void }) {
  const folder = useStore(currentFolder);
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => input.current!.focus(), []);
  return (
    <form
      class="new-card"
      onSubmit={(event) => {
        event.preventDefault();
        const title = input.current!.value.trim();
        onClose();
        if (title !== '') navigateTo({ card: queueNewCard({ title, folder, isNote: true }) });
      }}
    >
      <input
        ref={input}
        aria-label="Title of the new note"
        placeholder={folder === '' ? 'Title' : `Title, in ${folder}/`}
        dir="auto"
        onKeyDown={({ key }) => key === 'Escape' && onClose()}
      />
      <button type="submit" class="primary">
        Add
      </button>
    </form>
  );
}
