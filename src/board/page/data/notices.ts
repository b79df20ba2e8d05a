/** Short messages at the edge of the page. */
import { asSentence } from './format.js';
import { Store } from './store.js';
import type { WithWarnings } from '../../api.js';

export interface Notice {
  readonly text: string;
  readonly isError?: boolean;
  /** For a refusal: where the change came from. */
  readonly subject?: string;
  readonly action?: { readonly label: string; readonly run: () => void };
}

/** Newest last. */
export const notices = new Store<readonly Notice[]>([]);

const SHOWN_MAX = 3;

/** Replaces the result of the previous action. Errors stay. */
export function notify(notice: Notice): void {
  const errors = notices
    .get()
    .filter(({ isError, text }) => isError === true && text !== notice.text);
  notices.set([...errors.slice(1 - SHOWN_MAX), notice]);
}

export function dismissNotice(notice: Notice): void {
  notices.set(notices.get().filter((other) => other !== notice));
}

export function dismissNoticesAbout(subject: string): void {
  notices.set(notices.get().filter((other) => other.subject !== subject));
}

/** Shows why something failed. */
export function notifyError(error: unknown): void {
  notify({ text: failureText(error as Error), isError: true });
}

/** Shows the warnings of an answer. Like errors, they stay until the user dismisses them. */
export function notifyWarnings({ warnings = [] }: WithWarnings): void {
  for (const warning of warnings) notify({ text: asSentence(warning), isError: true });
}

export function failureText({ message, hint }: Error & { hint?: string | undefined }): string {
  return [message, hint ?? []].flat().map(asSentence).join(' ');
}
