/** Shows the text that the server doesn't have, with buttons to copy it. */
import { useState } from 'preact/hooks';

import { retryEdit } from '../data/edits.js';
import type { PendingFile } from '../data/pending.js';
import { useStore } from '../data/store.js';
import { storeTyped, typedValues } from '../data/typedStorage.js';
import { asPlainText, unsentTexts, type UnsentText } from '../data/unsentTexts.js';

export function useUnsentTexts(): readonly UnsentText[] {
  useStore(typedValues);
  return unsentTexts();
}

/** `mayDecide` offers to discard drafts, files and refused changes, and to send the latter again. */
export function UnsentList({
  texts,
  mayDecide,
}: {
  texts: readonly UnsentText[];
  mayDecide: boolean;
}) {
  const refusedFirst = texts.toSorted(
    (a, b) => Number(b.edit?.refusal !== undefined) - Number(a.edit?.refusal !== undefined),
  );
  const refused = texts.flatMap(({ edit }) => (edit?.refusal === undefined ? [] : edit));
  return (
    <section class="unsent" aria-label="Unsent text">
      <div class="row unsent-head">
        <h3>Not sent</h3>
        <CopyButton label="Copy all" text={asPlainText(texts)} />
      </div>
      <ul>
        {refusedFirst.map((item) => (
          <UnsentItem key={item.key} item={item} mayDecide={mayDecide} />
        ))}
      </ul>
      {mayDecide && refused.length > 1 && (
        <button type="button" onClick={() => refused.forEach(retryEdit)}>
          Send all again
        </button>
      )}
    </section>
  );
}

function UnsentItem({ item, mayDecide }: { item: UnsentText; mayDecide: boolean }) {
  const { key, title, text, file, edit } = item;
  const isRefused = edit?.refusal !== undefined;
  return (
    <li>
      <div class="row unsent-head">
        <strong class="cut" dir="auto">
          {title}
        </strong>
        {edit === undefined && <span class="label">Draft</span>}
        {file === undefined ? (
          <CopyButton label="Copy" text={text} />
        ) : (
          <button type="button" class="quiet" onClick={() => download(file)}>
            Download
          </button>
        )}
      </div>
      <pre dir="auto" tabIndex={0}>
        {text}
      </pre>
      {isRefused && <p class="refusal">Not saved. {edit.refusal}</p>}
      {mayDecide && (isRefused || edit === undefined || file !== undefined) && (
        <div class="actions">
          {isRefused && (
            <button type="button" onClick={() => retryEdit(edit)}>
              Send again
            </button>
          )}
          <button type="button" onClick={() => void storeTyped(key, null)}>
            Discard
          </button>
        </div>
      )}
    </li>
  );
}

function CopyButton({ label, text }: { label: string; text: string }) {
  const [copied, setCopied] = useState<string | null>(null);
  const copy = (): void => {
    // `navigator.clipboard` needs HTTPS. Without it, a file keeps the text.
    const saveAsFile = (): void => download({ name: 'unsent.txt', blob: new Blob([text]) });
    if (!isSecureContext) return saveAsFile();
    navigator.clipboard.writeText(text).then(() => setCopied(text), saveAsFile);
  };
  return (
    <button type="button" class="quiet" onClick={copy}>
      {copied === text ? 'Copied' : label}
    </button>
  );
}

function download({ name, blob }: PendingFile): void {
  const href = URL.createObjectURL(new Blob([blob], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
