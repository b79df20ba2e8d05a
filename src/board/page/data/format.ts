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
