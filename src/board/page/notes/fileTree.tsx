/** The tree of files. It loads a folder when somebody unfolds it. */
import { useEffect, useState } from 'preact/hooks';

import type { FolderItem } from '../../api.js';
import { sortFolderItems } from '../../common/folderOrder.js';
import { linkTo } from '../data/address.js';
import { folderOf, isPicture, openFilePath } from '../data/files.js';
import { showNumber } from '../data/format.js';
import { noteFileName, pendingCards } from '../data/pending.js';
import { concernsFiles, useQuery } from '../data/query.js';
import { pendingEdits } from '../data/queue.js';
import { readLocalStorage, writeLocalStorage } from '../data/storage.js';
import { Store, useStore } from '../data/store.js';
import { DraftMark } from '../parts/draftMark.js';
import { Icon } from '../parts/icons.js';

const ITEMS_PER_STEP = 300;

/** Where a new note goes: the folder that was unfolded last, or that of the open file. */
export const currentFolder = new Store('');
const unfolded = new Store(new Set(readLocalStorage<string[]>('unfolded')));

function setUnfolded(path: string, isUnfolded: boolean): void {
  const paths = new Set(unfolded.get());
  if (!isUnfolded) paths.delete(path);
  else for (let folder = path; folder !== ''; folder = folderOf(folder)) paths.add(folder);
  unfolded.set(paths);
  writeLocalStorage('unfolded', [...paths]);
  currentFolder.set(isUnfolded ? path : folderOf(path));
}

export function FileTree({ open }: { open: string }) {
  const path = useStore(openFilePath);
  useEffect(() => {
    if (open !== '' && path !== '') setUnfolded(folderOf(path), true);
  }, [path]);
  return (
    <nav class="tree" aria-label="Files">
      <Folder path="" open={open} />
    </nav>
  );
}

function Folder({ path, open }: { path: string; open: string }) {
  const { data, refusal } = useQuery<readonly FolderItem[]>(
    `folder?${new URLSearchParams({ path })}`,
    concernsFiles,
  );
  const paths = useStore(unfolded);
  const [countMax, setCountMax] = useState(ITEMS_PER_STEP);
  const edits = useStore(pendingEdits);
  if (data === undefined) return refusal ? <p class="notes-count">{refusal.message}</p> : null;
  const unsent = pendingCards(edits)
    .filter((card) => !card.isTask && folderOf(card.path) === path)
    .filter((card) => !data.some(({ id }) => id === card.id))
    .map(({ id, title }): FolderItem => ({ id, name: noteFileName(title), type: 'file' }));
  const items = unsent.length === 0 ? data : sortFolderItems([...data, ...unsent]);
  return (
    <ul>
      {items.length === 0 && <li class="tree-row soft">No files</li>}
      {items.slice(0, countMax).map((item) => {
        if (item.type !== 'folder')
          return <File key={item.id} item={item} isOpen={item.id === open} />;
        const inner = path === '' ? item.name : `${path}/${item.name}`;
        return (
          <li key={item.id}>
            <button
              type="button"
              class="tree-row"
              aria-expanded={paths.has(inner)}
              onClick={() => setUnfolded(inner, !paths.has(inner))}
            >
              <Icon name="open" />
              <span class="cut" dir="auto">
                {item.name}
              </span>
            </button>
            {paths.has(inner) && <Folder path={inner} open={open} />}
          </li>
        );
      })}
      {items.length > countMax && (
        <li>
          <button
            type="button"
            class="tree-row soft"
            onClick={() => setCountMax(countMax + ITEMS_PER_STEP)}
          >
            Show more ({showNumber(items.length - countMax)} left)
          </button>
        </li>
      )}
    </ul>
  );
}

function File({ item: { id, name, type }, isOpen }: { item: FolderItem; isOpen: boolean }) {
  const content = (
    <>
      <Icon name={isPicture(name) ? 'picture' : 'notes'} />
      <span class="cut" dir="auto">
        {name.replace(/(?<=.)\.md$/, '')}
      </span>
      <DraftMark card={id} />
    </>
  );
  if (type === 'symlink') {
    return (
      <li class="tree-row soft" title="A symbolic link, which the board doesn’t open">
        {content}
      </li>
    );
  }
  return (
    <li>
      <a class="tree-row" title={name} aria-current={isOpen} {...linkTo({ card: id })}>
        {content}
      </a>
    </li>
  );
}
