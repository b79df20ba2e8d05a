/**
 * Renders Markdown to Preact elements, never to an HTML string, so a file can't inject HTML. Only
 * web and mail addresses and files of the workspace become links. A picture on the web becomes a
 * link, so the page loads nothing from others.
 */
import type { Token, Tokens } from 'marked';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';

import type { Card, LinkedFile } from '../../api.js';
import { linkTo, pageState } from '../data/address.js';
import { contentUrl, isMarkdown, isPicture } from '../data/files.js';
import { fieldLabel } from '../data/format.js';
import { concernsFile, concernsFiles, useQuery } from '../data/query.js';
import { useStore } from '../data/store.js';
import type { CheckboxTick } from '../data/ticks.js';
import { Icon } from '../parts/icons.js';
import {
  anchorOf,
  findTick,
  localTargetOf,
  parseMarkdown,
  sectionOf,
  type ParsedMarkdown,
} from './parseMarkdown.js';

/** Longer texts are shown as plain text, since parsing them would freeze the page. */
const PARSED_MAX = 200_000;
/** Further embedded notes become links, since each one needs a request. */
const EMBEDS_MAX = 20;

export interface MarkdownProps {
  /** The id of the file that the text is in. */
  readonly file: string;
  readonly text: string;
  /** A first heading equal to this is left out, because the page already shows it. */
  readonly title?: string;
  /** Without it, checkboxes can't be changed. */
  readonly onTick?: ((tick: CheckboxTick) => void) | undefined;
  /** For a note within another one: the part to show. */
  readonly embeddedPlace?: string;
}

export function RenderedMarkdown(props: MarkdownProps) {
  const { file, text, title, embeddedPlace } = props;
  const parsed = useMemo(() => parseOrNull(text), [text]);
  const targets = parsed?.targets ?? [];
  const loaded = useQuery<readonly (LinkedFile | null)[]>(`cards/${file}/links`, concernsFiles, {
    targets,
  });
  const links = useRef<ReadonlyMap<string, LinkedFile | null> | null>(null);
  // Waits for the first response, so that links and pictures don't appear after the text.
  if (loaded.data)
    links.current = new Map(targets.map((target, at) => [target, loaded.data![at] ?? null]));
  else if (targets.length === 0 || loaded.refusal) links.current ??= new Map();

  const element = useRef<HTMLDivElement>(null);
  const state = useStore(pageState);
  useLayoutEffect(() => {
    if (state.at === '' || embeddedPlace !== undefined) return;
    const places = element.current?.querySelectorAll<HTMLElement>('[data-anchor]') ?? [];
    const place = [...places].find(({ dataset }) => dataset.anchor === anchorOf(state.at));
    (place?.closest('p, li') ?? place)?.scrollIntoView();
  }, [state, links.current === null]);

  if (parsed === null) return <pre tabIndex={0}>{text}</pre>;
  if (links.current === null) return null;
  const first = parsed.tokens.find(({ type }) => type !== 'space');
  const isTitle = first?.type === 'heading' && textOf(first) === title;
  const tokens = sectionOf(parsed.tokens, embeddedPlace ?? '').filter(
    (token) => !isTitle || token !== first,
  );
  return (
    <div ref={element} class="prose">
      {new TokenRenderer(props, parsed, links.current).all(tokens)}
    </div>
  );
}

/** Null also for thousands of nested quotes or lists, which overflow the parser's stack. */
function parseOrNull(text: string): ParsedMarkdown | null {
  try {
    return text.length > PARSED_MAX ? null : parseMarkdown(text);
  } catch {
    return null;
  }
}

const WRAPPERS = { strong: 'strong', em: 'em', del: 'del', highlight: 'mark' } as const;
const CALLOUT = /^\[!([\w-]+)[^\]\n]*\]([+-]?)/;
const CALLOUT_STYLES = [
  { tone: 'good', icon: 'tick', types: /^(tip|hint|important|success|check|done)$/ },
  { tone: 'warning', icon: 'conflict', types: /^(warning|caution|attention|question|help|faq)$/ },
  { tone: 'danger', icon: 'conflict', types: /^(danger|error|bug|failure|fail|missing)$/ },
  { tone: 'plain', icon: 'info', types: /^(quote|cite|example)$/ },
] as const;

class TokenRenderer {
  private embeds = 0;
  private readonly taskNumbers: ReadonlyMap<Token, number>;

  constructor(
    private readonly props: MarkdownProps,
    { tasks }: ParsedMarkdown,
    private readonly links: ReadonlyMap<string, LinkedFile | null>,
  ) {
    this.taskNumbers = new Map(tasks.map((task, at) => [task, at]));
  }

  all(tokens: readonly Token[] | undefined): ComponentChildren {
    return tokens?.map((token) => this.block(token));
  }

  private block(token: Token): ComponentChildren {
    switch (token.type) {
      case 'heading': {
        // The file's title is an `h2`, so the headings of its text start at `h3`.
        const depth = Math.max(2, (token as Tokens.Heading).depth);
        const Heading = `h${Math.min(depth + 1, 6)}` as 'h3';
        return (
          <Heading dir="auto" data-anchor={anchorOf(textOf(token))}>
            {this.all(token.tokens)}
          </Heading>
        );
      }
      case 'paragraph':
        return <p dir="auto">{this.all(token.tokens)}</p>;
      case 'footnoteText':
        return (
          <p class="footnote" dir="auto">
            <sup>{String(token['label'])}</sup> {this.all(token.tokens)}
          </p>
        );
      case 'list':
        return this.list(token as Tokens.List);
      case 'blockquote':
        return (
          this.callout(token.tokens ?? []) ?? (
            <blockquote dir="auto">{this.all(token.tokens)}</blockquote>
          )
        );
      case 'code':
        return (
          <pre tabIndex={0}>
            <code>{textOf(token)}</code>
          </pre>
        );
      case 'table':
        return this.table(token as Tokens.Table);
      case 'hr':
        return <hr />;
      case 'space':
      case 'def':
      case 'checkbox':
      case 'comment':
        return null;
      default:
        return this.inline(token);
    }
  }

  private inline(token: Token): ComponentChildren {
    switch (token.type) {
      case 'br':
        return <br />;
      case 'strong':
      case 'em':
      case 'del':
      case 'highlight': {
        const Wrapper = WRAPPERS[token.type];
        return <Wrapper>{this.all(token.tokens)}</Wrapper>;
      }
      case 'codespan':
        return <code>{textOf(token)}</code>;
      case 'link':
        return this.link(token, this.all(token.tokens));
      case 'image':
        return this.embed(token);
      case 'wikilink':
        return token['isEmbed'] === true
          ? this.embed(token)
          : this.link(token, wikilinkText(token));
      case 'blockId':
        return <span data-anchor={anchorOf(textOf(token))} />;
      case 'footnote':
        return <sup>{textOf(token)}</sup>;
      case 'text':
        return token.tokens === undefined ? decode(textOf(token)) : this.all(token.tokens);
      case 'escape':
        return textOf(token);
      default:
        return showHtml(token as Tokens.HTML);
    }
  }

  private list({ ordered, start, items }: Tokens.List): ComponentChildren {
    const { text, onTick } = this.props;
    const shown = items.map((item) => (
      <li
        dir="auto"
        class={!item.task ? undefined : item.checked === true ? 'is-task is-done' : 'is-task'}
      >
        {item.task && (
          <label class="tick">
            <input
              type="checkbox"
              aria-label={item.text.split('\n')[0] || 'Empty item'}
              checked={item.checked === true}
              disabled={onTick === undefined}
              onChange={({ currentTarget }) => {
                const tick = findTick(text, this.taskNumbers.get(item) ?? 0, currentTarget.checked);
                if (tick === null) currentTarget.checked = item.checked === true;
                else onTick?.(tick);
              }}
            />
          </label>
        )}
        <div>{this.all(item.tokens)}</div>
      </li>
    ));
    return ordered ? <ol start={start === '' ? 1 : start}>{shown}</ol> : <ul>{shown}</ul>;
  }

  /** A quote that begins with a type, such as `[!tip] Title`. A `+` or `-` after the type lets it fold. */
  private callout([first, ...others]: readonly Token[]): ComponentChildren {
    const [opening, ...inline] = (first?.type === 'paragraph' && first.tokens) || [];
    const [mark, type = '', folding] = CALLOUT.exec(opening?.raw ?? '') ?? [];
    if (mark === undefined) return null;
    const end = inline.findIndex((token) => token.type === 'br');
    const titled = end < 0 ? inline : inline.slice(0, end);
    const text = decode(opening!.raw.slice(mark.length)).trimStart();
    const style = CALLOUT_STYLES.find(({ types }) => types.test(type.toLowerCase()));
    const [Box, Title] =
      folding === '' ? (['div', 'div'] as const) : (['details', 'summary'] as const);
    return (
      <Box
        class={`callout is-${style?.tone ?? 'info'}`}
        dir="auto"
        {...(folding === '+' && { open: true })}
      >
        <Title class="callout-title">
          <Icon name={style?.icon ?? 'info'} />
          <span>
            {text === '' && titled.length === 0
              ? fieldLabel(type.toLowerCase())
              : [text, this.all(titled)]}
          </span>
          {folding !== '' && <Icon name="open" />}
        </Title>
        {end >= 0 && <p>{this.all(inline.slice(end + 1))}</p>}
        {this.all(others)}
      </Box>
    );
  }

  private table({ header, rows }: Tokens.Table): ComponentChildren {
    const row = (Cell: 'th' | 'td', cells: readonly Tokens.TableCell[]): ComponentChildren => (
      <tr>
        {cells.map(({ tokens, align }) => (
          <Cell dir="auto" style={{ textAlign: align ?? 'start' }}>
            {this.all(tokens)}
          </Cell>
        ))}
      </tr>
    );
    return (
      <div class="wide" tabIndex={0} role="group" aria-label="Table">
        <table>
          <thead>{row('th', header)}</thead>
          <tbody>{rows.map((cells) => row('td', cells))}</tbody>
        </table>
      </div>
    );
  }

  private link(token: Token, content: ComponentChildren): ComponentChildren {
    const { href } = token as Tokens.Link;
    const target = localTargetOf(token);
    if (target === null) {
      if (!/^(https?|mailto):/i.test(href)) return <span title={href}>{content}</span>;
      return (
        <a href={href} title={href} target="_blank" rel="noopener noreferrer">
          {content}
        </a>
      );
    }
    const card = target.file === '' ? this.props.file : this.links.get(target.file)?.id;
    if (card !== undefined) return <a {...linkTo({ card, at: target.place })}>{content}</a>;
    return (
      <span class="missing" title={`The workspace has no file “${target.file}”`}>
        {content}
      </span>
    );
  }

  /** A picture or a note of the workspace shows in place. Anything else becomes a link. */
  private embed(token: Token): ComponentChildren {
    const target = localTargetOf(token);
    const file = this.links.get(target?.file ?? '');
    // Obsidian reads `|300` or `|300x200` at the end as the picture's size.
    const [, text = '', width] = /^([^]*?)(?:(?:^|\|)(\d+)(?:x\d+)?)?$/.exec(textOf(token)) ?? [];
    if (file && isPicture(file.path))
      return (
        <img
          class={/svg$/i.test(file.path) ? 'is-drawing' : undefined}
          src={contentUrl(file.id)}
          alt={text || target!.file}
          width={width}
          loading="lazy"
        />
      );
    const link = this.link(token, text || (target === null ? 'picture' : wikilinkText(token)));
    const isNested = this.props.embeddedPlace !== undefined;
    if (!file || !isMarkdown(file.path) || isNested || ++this.embeds > EMBEDS_MAX) return link;
    return (
      <div class="embed">
        {link}
        <EmbeddedNote key={file.id} id={file.id} place={target!.place} />
      </div>
    );
  }
}

function EmbeddedNote({ id, place }: { id: string; place: string }) {
  const { data } = useQuery<Card>(`cards/${id}`, concernsFile(id));
  if (data === undefined) return null;
  return (
    <RenderedMarkdown file={id} text={data.body ?? ''} title={data.title} embeddedPlace={place} />
  );
}

function textOf(token: Token): string {
  return (token as Tokens.Text).text;
}

/** `[[Plan#Dates]]` shows as `Plan › Dates`. */
function wikilinkText(token: Token): string {
  const parts = (token as Tokens.Link).href
    .split('#')
    .filter((part) => part !== '' && !part.startsWith('^'));
  return textOf(token) || parts.join(' › ') || (token as Tokens.Link).href;
}

/** HTML stays text, except for line breaks and comments. */
function showHtml({ raw, block }: Tokens.HTML): ComponentChildren {
  if (/^<br ?\/?>\s*$/i.test(raw)) return <br />;
  const end = raw.trimStart().startsWith('<!--') ? raw.indexOf('-->') : -1;
  const text = end < 0 ? raw : raw.slice(end + 3);
  if (text.trim() === '') return null;
  return block ? <pre tabIndex={0}>{text.trim()}</pre> : text;
}

const ENTITY = /&(#\d{1,7}|#x[\da-f]{1,6}|[a-z][a-z\d]{1,31});/gi;

/** Decodes entities such as `&amp;`. A `textarea` does that safely, since it never parses tags. */
function decode(text: string): string {
  return text.replace(ENTITY, (entity) => {
    const area = document.createElement('textarea');
    area.innerHTML = entity;
    return area.value;
  });
}
