/** The differences from the last release that break no promise. Start anew after each release. */

/** Corrected results and lifted refusals. Each needs its line in the changelog. */
const CHANGED: readonly RegExp[] = [
  /: json\.result\.version: "0\.1\.0" → "0\.2\.0"$/,
  // Copies learn of all anchors and of the deciding storage, and sync with them.
  /^(anchors|claims|storage)\/.*: json\.result\.(remotes\.length: 1 → [23]|commits: 6 → 7)$/,
  /^(anchors|claims|storage)\/.*: json\.result\.remotes\.\d\.(sent|received): \d+ → \d+$/,
  /^anchors\/owners.*\.remote: "anchor" → "anchor-2"$/,
  // Tickets name the anchors. So Ben syncs with those, and no longer with Ann's folder.
  /: @use three-anchors: json\.result\.(addresses|warnings)\.(0|length): /,
  /^claims\/(late-work|work-in-time|writer-told).*: (file (ann|ben)\/\w+\.md|json\.result\.applied): /,
  // Commits that a sync had wrongly counted as held back made the next sync send others again.
  /^typing\/quoted-hints.txt: ben\$ wn sync .*\.sent: 3 → 1$/,
  // Anchors have names.
  /\.(name|deviceName): null → "a1"$/,
  // The decisions move between anchors and storages. The later steps count on the refusal.
  /^storage\/on-to-anchors.*: (exit: (1[34] → 0|14 → 13)$|file \w+\/a\.md|json\.result\.warnings)/,
  // `wn join` takes over a copied folder. The later steps count on the refusal.
  /^copies\/copied-folder.txt: (ben\$ wn join \.\.\/ticket copied|@retry|ben\$ wn -C copied set a\.md status=done): /,
  // New commands, flags and settings.
  /^typing\/git-habits.txt: ann\$ wn (blame|log) .*: exit: 2 → 0$/,
  /wn config > \/dev\/null: json\.result\.total: 10 → \d\d$/,
  // `WN-CONFLICTS.md` also asks about changes that are held back.
  /^up\/(held-back|typed-over).*: file ben\/WN-CONFLICTS\.md: .* → "# Conflicts/,
];

/** Results of chance or timing. */
const UNSTEADY: readonly RegExp[] = [
  // The file has random bytes, which decide where its chunks end.
  /^rights\/quarantine-without-content.*: json\.(error|result)\.blobs: \d+ → \d+$/,
  // The file arrives one step sooner.
  /^up\/one-way.*&: file ann\/later\.md: nothing → /,
  /^up\/one-way.txt: ann\$ wn sync: .*\.sent: 1 → 0$/,
];

export function isAccepted(difference: string): boolean {
  return [...CHANGED, ...UNSTEADY].some((pattern) => pattern.test(difference));
}
