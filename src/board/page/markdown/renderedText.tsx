/** A text of a file, as Markdown or as plain text. */
import type { Card } from '../../api.js';
import { isMarkdown } from '../data/files.js';
import type { CheckboxTick } from '../data/ticks.js';
import { Markdown } from './markdown.js';

interface RenderedProps {
  readonly card: Card;
  readonly text: string;
  readonly onTick?: ((tick: CheckboxTick) => void) | undefined;
}

export function RenderedText({ card, text, onTick }: RenderedProps) {
  // Markdown would show a broken front matter as a heading, and hide its mistake.
  if (!isMarkdown(card.path) || card.broken) return <pre tabIndex={0}>{text}</pre>;
  return <Markdown file={card.id} text={text} title={card.title} onTick={onTick} />;
}
