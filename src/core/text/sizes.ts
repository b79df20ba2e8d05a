/** Numbers of bytes as people write and read them. */

const UNIT_POWERS = 'kmg';

/**
 * Reads `1048576`, `100MB`, `1.5 GB` or `512KiB`. An MB is 1,000,000 bytes, and an MiB 1,048,576.
 * Null for other text.
 */
export function parseSize(text: string): number | null {
  const match = /^(?:(\d{1,16}) ?b?|(\d{1,10}(?:\.\d{1,3})?) ?([kmg])(ib|b|))$/i.exec(text);
  if (match === null) return null;
  const [, bytes, count, unit = '', ending = ''] = match;
  if (bytes !== undefined) return Number(bytes);
  const base = ending.toLowerCase() === 'ib' ? 1_024 : 1_000;
  return Math.round(Number(count) * base ** (UNIT_POWERS.indexOf(unit.toLowerCase()) + 1));
}

/** `39 B`, `12 KB`, `3.0 MB`, `1.5 GB`. */
export function sizeText(bytes: number): string {
  if (bytes < 1_000) return `${bytes} B`;
  if (bytes >= 1_000_000_000) return `${(bytes / 1_000_000_000).toFixed(1)} GB`;
  return bytes < 1_000_000
    ? `${Math.round(bytes / 1_000)} KB`
    : `${(bytes / 1_000_000).toFixed(1)} MB`;
}
