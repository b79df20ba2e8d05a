/**
 * Renders Markdown to Preact elements, never to an HTML string, so a card can't inject HTML. Only
 * web and mail addresses become links. Images become links, so the page loads nothing from others.
 */
import { Lexer, type Token, type Tokens } from 'marked';
import type { ComponentChildren } from 'preact';

import { Icon } from './icons.js';

export function renderMarkdown(text: string, title?: string): ComponentChildren {
  const tokens = Lexer.lex(text);
  const first = tokens.find(({ type }) => type !== 'space');
  const isTitle = first?.type === 'heading' && textOf(first) === title;
  return showAll(isTitle ? tokens.filter((token) => token !== first) : tokens);
}

function showAll(tokens: readonly Token[] | undefined): ComponentChildren {
  return tokens?.map((token) => show(token));
}

function show(token: Token): ComponentChildren {
  switch (token.type) {
    case 'heading': {
      // The card's title is an `h2`, so the headings of its text start at `h3`.
      const Heading = `h${Math.min((token as Tokens.Heading).depth + 2, 6)}` as 'h3';
      return <Heading dir="auto">{showAll(token.tokens)}</Heading>;
    }
    case 'paragraph':
      return <p dir="auto">{showAll(token.tokens)}</p>;
    case 'list':
      return showList(token as Tokens.List);
    case 'blockquote':
      return <blockquote dir="auto">{showAll(token.tokens)}</blockquote>;
    case 'code':
      return (
        <pre tabIndex={0}>
          <code>{(token as Tokens.Code).text}</code>
        </pre>
      );
    case 'table':
      return showTable(token as Tokens.Table);
    case 'hr':
      return <hr />;
    case 'br':
      return <br />;
    case 'space':
    case 'def':
      return null;
    case 'strong':
      return <strong>{showAll(token.tokens)}</strong>;
    case 'em':
      return <em>{showAll(token.tokens)}</em>;
    case 'del':
      return <del>{showAll(token.tokens)}</del>;
    case 'codespan':
      return <code>{(token as Tokens.Codespan).text}</code>;
    case 'link':
      return showLink((token as Tokens.Link).href, showAll(token.tokens));
    case 'image': {
      const { href, text } = token as Tokens.Image;
      return showLink(href, text === '' ? 'picture' : text);
    }
    case 'text':
      return token.tokens === undefined ? decode(textOf(token)) : showAll(token.tokens);
    case 'escape':
      return textOf(token);
    default:
      // HTML, which stays text.
      return token.raw;
  }
}

function textOf(token: Token): string {
  return (token as Tokens.Text).text;
}

function showList({ ordered, start, items }: Tokens.List): ComponentChildren {
  const shown = items.map((item) => (
    <li dir="auto" class={item.task ? 'is-task' : undefined}>
      {item.task && (
        <span class="tick" role="img" aria-label={item.checked === true ? 'done:' : 'to do:'}>
          {item.checked === true && <Icon name="tick" />}
        </span>
      )}
      <div>{showAll(item.tokens.filter(({ type }) => type !== 'checkbox'))}</div>
    </li>
  ));
  return ordered ? <ol start={start === '' ? 1 : start}>{shown}</ol> : <ul>{shown}</ul>;
}

function showTable({ header, rows }: Tokens.Table): ComponentChildren {
  return (
    <div class="wide" tabIndex={0} role="group" aria-label="Table">
      <table>
        <thead>
          <tr>
            {header.map((cell) => (
              <th dir="auto">{showAll(cell.tokens)}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr>
              {row.map((cell) => (
                <td dir="auto">{showAll(cell.tokens)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function showLink(href: string, content: ComponentChildren): ComponentChildren {
  if (!/^(https?|mailto):/i.test(href)) return <span title={href}>{content}</span>;
  return (
    <a href={href} title={href} target="_blank" rel="noopener noreferrer">
      {content}
    </a>
  );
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
