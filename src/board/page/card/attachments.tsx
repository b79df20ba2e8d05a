/** Adds photos and other files to a note: by a button, by pasting, or by dropping. */
import { useEffect, useMemo, useRef } from 'preact/hooks';

import type { Card, FileLimits } from '../../api.js';
import { queueFile } from '../data/edits.js';
import { isMarkdown, isPicture } from '../data/files.js';
import { sizeText } from '../../../core/text/sizes.js';
import { notify } from '../data/notices.js';
import { pendingFilesOf, type PendingFile } from '../data/pending.js';
import { pendingEdits } from '../data/queue.js';
import { useStore } from '../data/store.js';
import { Icon } from '../parts/icons.js';

export type AddFiles = (files: readonly File[]) => void;

export function takesFiles({ mayEdit, body, path }: Card): boolean {
  return mayEdit && body !== null && isMarkdown(path);
}

/** Refuses a file above the limit at once, so that it doesn't wait in the queue in vain. */
export function queueFiles(
  { id, title }: Card,
  files: readonly File[],
  limits: FileLimits | undefined,
): void {
  for (const file of files) {
    const { name, size } = file;
    const isMedia = limits?.mediaEndings.includes(/\.(\w+)$/.exec(name)?.[1]?.toLowerCase() ?? '');
    const bytesMax = (isMedia ? limits?.mediaBytesMax : limits?.otherBytesMax) ?? Infinity;
    if (size <= bytesMax) {
      queueFile({ card: id, title, name, blob: file, result: `“${name}” added.` });
      continue;
    }
    const limit = `The limit for such files is ${sizeText(bytesMax)}.`;
    notify({ text: `“${name}” is too large (${sizeText(size)}). ${limit}`, isError: true });
  }
}

/** Props for the element that takes pasted and dropped files. */
export function fileTargetProps(add: AddFiles) {
  const take = (event: Event, data: DataTransfer | null): void => {
    if (data === null || data.files.length === 0) return;
    event.preventDefault();
    add([...data.files]);
  };
  return {
    onDragOver: (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes('Files')) event.preventDefault();
    },
    onDrop: (event: DragEvent): void => take(event, event.dataTransfer),
    onPaste: (event: ClipboardEvent): void => {
      // Office programs copy a text together with a picture of it.
      const isTyping = (event.target as HTMLElement).matches('input, textarea');
      if (isTyping && event.clipboardData?.types.includes('text/plain')) return;
      take(event, event.clipboardData);
    },
  };
}

/** The files that wait to be sent, and the buttons that add more. */
export function Attachments({ card, add }: { card: Card; add: AddFiles }) {
  const waiting = pendingFilesOf(useStore(pendingEdits), card.id);
  return (
    <>
      {waiting.map(({ key, name, blob }) => (
        <WaitingFile key={key} name={name} blob={blob} />
      ))}
      <div class="add-files">
        <FileButton add={add} />
        <FileButton add={add} isCamera />
      </div>
    </>
  );
}

function FileButton({ add, isCamera = false }: { add: AddFiles; isCamera?: boolean }) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <button
        type="button"
        class={isCamera ? 'with-icon camera' : 'with-icon'}
        onClick={() => input.current!.click()}
      >
        <Icon name={isCamera ? 'picture' : 'add'} /> {isCamera ? 'Take a photo' : 'Add a file'}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        {...(isCamera ? { accept: 'image/*', capture: 'environment' } : { multiple: true })}
        onChange={({ currentTarget }) => {
          add([...(currentTarget.files ?? [])]);
          // Otherwise the same file couldn't be chosen again.
          currentTarget.value = '';
        }}
      />
    </>
  );
}

function WaitingFile({ name, blob }: PendingFile) {
  // A blob's address has the board's origin, so it must never open as an SVG or HTML page.
  const isShown = isPicture(name) && !/\.svg$/i.test(name);
  const url = useMemo(
    () => (isShown ? URL.createObjectURL(blob.slice(0, blob.size, 'image/jpeg')) : ''),
    [],
  );
  useEffect(() => () => URL.revokeObjectURL(url), []);
  return (
    <figure class="waiting-file">
      {isShown && <img src={url} alt="" />}
      <figcaption class="soft small">
        <bdi>{name}</bdi>, {sizeText(blob.size)}, not sent yet
      </figcaption>
    </figure>
  );
}
