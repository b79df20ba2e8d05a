/** A release made of single commands, which the jobs of `ciJob.ts` run under a claim. */

/** The last lines of a job that has built `dist/`. */
export const JOB_LINES = `echo "$WN_TICKET" | wn join - state --as ci
cd state
exec wn claim deploy.md --for 2m --wait 10m -- ../release.sh
`;

export const RELEASE_SH = `#!/bin/sh -e
newest=$(wn show counters.md --strong --get fields.deployed)
[ "$BUILD" -ge "$newest" ] || { echo "build $newest is newer than $BUILD"; exit 0; }
wn set counters.md deployed="$BUILD" --strong
rsync -rlp --checksum --delete ../dist/ site/
wn sync --allow-mass-change -m "build $BUILD"
release=$(wn tag --force staging --get state)
for tag in canary live; do
  previous=$(wn tag --force $tag "$release" --strong -m "build $BUILD" --get previous)
  [ ! -e "../moved-$tag-$BUILD" ] || read -r _ previous < "../moved-$tag-$BUILD"
  [ "$previous" = "$release" ] || echo "$release $previous" > "../moved-$tag-$BUILD"
  wn tag --show $tag --wait 5m || { ../rollback.sh; exit 1; }
done
`;

export const ROLLBACK_SH = `#!/bin/sh -e
for tag in live canary; do
  [ -e "../moved-$tag-$BUILD" ] || continue
  read -r release previous < "../moved-$tag-$BUILD"
  [ "$(wn tag --show $tag --strong --get state)" = "$previous" ] ||
    wn tag $tag "$previous" --strong --expect "$release"
done
for tag in live canary; do wn tag --show $tag --wait 5m; done
`;
