/** The part of `tiers.mjs` that the soaks use. */
export const TIERS: Readonly<Record<'fast' | 'long' | 'system', { readonly parts: string[] }>>;
export function filesOf(parts: readonly string[]): string[];
export function longestFirst(files: readonly string[]): string[];
