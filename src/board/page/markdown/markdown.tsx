/** Shows Markdown. The parser is a third of the page's code, and is loaded after the board is shown. */
import { useLayoutEffect } from 'preact/hooks';

import type { Card } from '../../api.js';
import { Store, useStore } from '../data/store.js';
import { isMarkdown } from '../data/files.js';
import type { MarkdownProps } from './renderMarkdown.js';

type Renderer = typeof import('./renderMarkdown.js');

const renderer = new Store<Renderer | 'loading' | 'missing'>('loading');

/** Starts loading the parser. If that fails, Markdown shows as plain text. */
export function loadMarkdownRenderer(): void {
  if (typeof renderer.get() === 'object') return;
  import('./renderMarkdown.js').then(
    (loaded) => renderer.set(loaded),
    () => renderer.set('missing'),
  );
}

export function Markdown(props: MarkdownProps) {
  const loaded = useStore(renderer);
  useLayoutEffect(loadMarkdownRenderer, []);
  if (loaded === 'loading') return null;
  return loaded === 'missing' ? (
    <pre tabIndex={0}>{props.text}</pre>
  ) : (
    <loaded.RenderedMarkdown {...props} />
  );
}

interface RenderedProps extends Pick<MarkdownProps, 'text' | 'onTick'> {
  readonly card: Card;
}

/** A text of a file, as Markdown or as plain text. */
export function RenderedText({ card, text, onTick }: RenderedProps) {
  // Markdown would show a broken front matter as a heading, and hide its mistake.
  if (!isMarkdown(card.path) || card.broken) return <pre tabIndex={0}>{text}</pre>;
  return <Markdown file={card.id} text={text} title={card.title} onTick={onTick} />;
}
