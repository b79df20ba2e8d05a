/** Values and names as the page shows them. */
import type { Author, Json } from '../../api.js';

export function showValue(value: Json): string {
  if (value === null) return 'none';
  if (Array.isArray(value)) return value.map((item: Json) => showValue(item)).join(', ');
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** `blocked_by` becomes `Blocked by`. */
export function fieldLabel(name: string): string {
  const words = name.replace(/[_-]+/g, ' ');
  return words.charAt(0).toUpperCase() + words.slice(1);
}

export function showAuthor({ name, device }: Author): string {
  return name ?? `…${device.slice(-6)}`;
}

/** `tasks/cake.md` becomes `cake`. */
export function fileNameWithoutMd(path: string): string {
  return path.replace(/^.*\//, '').replace(/\.md$/, '');
}

/** Formats a number with thousands separators: `1,000`. */
export function showNumber(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** A number with its noun in the singular or plural: `2 changes`. */
export function pluralWithCount(number: number, noun: string): string {
  return `${showNumber(number)} ${noun}${number === 1 ? '' : 's'}`;
}

/** Gives a message of the server a capital and a full stop, unless it begins or ends with a name. */
export function asSentence(text: string): string {
  const begun = /^(?!wn )[a-z’]+ /.test(text) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return /[.!?]$|: wn [^;]*$/.test(begun) ? begun : `${begun}.`;
}

/** A hue from 0 to 360 that is the same for a name everywhere. */
export function hueOf(name: string): number {
  let hash = 0;
  for (const letter of name.toLowerCase().replace(/^[@#]/, ''))
    hash = (hash * 31 + letter.charCodeAt(0)) % 9973;
  // The golden angle keeps the colours of similar names apart.
  return Math.round((hash * 137.5) % 360);
}
