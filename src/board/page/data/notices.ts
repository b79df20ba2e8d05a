/** Short messages at the edge of the page. */
import { Store } from './store.js';

export interface Notice {
  readonly text: string;
  readonly isError?: boolean;
  readonly action?: { readonly label: string; readonly run: () => void };
}

/** Newest last. */
export const notices = new Store<readonly Notice[]>([]);

const SHOWN_MAX = 3;

export function notify(notice: Notice): void {
  notices.set([...notices.get().slice(1 - SHOWN_MAX), notice]);
}

export function dismissNotice(notice: Notice): void {
  notices.set(notices.get().filter((other) => other !== notice));
}

/** Shows why something failed. */
export function notifyError(error: unknown): void {
  const { message, hint } = error as Error & { hint?: string };
  notify({ text: hint === undefined ? message : `${message}. ${hint}`, isError: true });
}
