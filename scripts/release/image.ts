/** Builds the image of the `Dockerfile`, from a base image that is on this machine already. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The first one that is installed builds. `has` succeeds if an image is on this machine. */
const BUILDERS = [
  {
    program: 'buildah',
    has: ['inspect', '--type', 'image'],
    // chroot also works inside a container. The OCI format would drop the HEALTHCHECK.
    build: ['build', '--isolation', 'chroot', '--format', 'docker', '--pull-never'],
  },
  { program: 'docker', has: ['image', 'inspect'], build: ['build', '--pull=false'] },
];

/**
 * Returns a sentence that says whether the image was built. Throws if a build has failed. It never
 * pulls, so the maintainer chooses the base, and a release needs no registry of images.
 */
export function buildImage(root: string, tag: string, env = process.env): string {
  const succeeds = (program: string, args: readonly string[], stdio: 'ignore' | 'inherit') =>
    spawnSync(program, args, { cwd: root, env, stdio }).status === 0;
  const builder = BUILDERS.find(({ program }) => succeeds(program, ['--version'], 'ignore'));
  if (builder === undefined) return 'No image was built: neither buildah nor Docker is installed.';
  const { program, has, build } = builder;
  const bases = readFileSync(join(root, 'Dockerfile'), 'utf8').match(/(?<=^FROM )\S+/gm) ?? [];
  const missing = bases.find((base) => !succeeds(program, [...has, base], 'ignore'));
  if (missing !== undefined)
    return `No image was built: ${program} can't find ${missing} on this machine. To get it: ${program} pull docker.io/library/${missing}`;
  if (!succeeds(program, [...build, '--tag', tag, '.'], 'inherit'))
    throw new Error(`${program} has failed to build the image`);
  return `${program} has built the image ${tag}.`;
}
