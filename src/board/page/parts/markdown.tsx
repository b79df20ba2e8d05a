/**
 * Shows Markdown. The parser is half of the page's code, and is loaded after the board is shown.
 */
import { useLayoutEffect, useMemo } from 'preact/hooks';

import { Store, useStore } from '../data/store.js';

/** Longer texts are shown as plain text, since parsing them would freeze the page. */
const PARSED_MAX = 200_000;

type Render = typeof import('./renderMarkdown.js').renderMarkdown;

const renderer = new Store<{ readonly render: Render } | null>(null);

/** Starts loading the parser. Until it arrives, or if it fails to, Markdown shows as plain text. */
export function loadMarkdownRenderer(): void {
  if (renderer.get() !== null) return;
  import('./renderMarkdown.js').then(
    ({ renderMarkdown }) => renderer.set({ render: renderMarkdown }),
    () => undefined,
  );
}

/** Renders Markdown. Omits a first heading equal to `title`, which the page already shows. */
export function Markdown({ text, title }: { text: string; title?: string }) {
  const loaded = useStore(renderer);
  useLayoutEffect(loadMarkdownRenderer, []);
  const content = useMemo(
    () => (loaded === null || text.length > PARSED_MAX ? null : loaded.render(text, title)),
    [loaded, text, title],
  );
  return <div class="prose">{content ?? <pre tabIndex={0}>{text}</pre>}</div>;
}
