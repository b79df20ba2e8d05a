/** The native parts of packages. `dist/native` has them for each system, so that nothing is compiled. */
import { copyFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const LOCKS = 'fs-native-extensions';
export const ADDON_PACKAGES: readonly string[] = [LOCKS, 'sodium-native', 'udx-native'];
/** `wn` doesn't support 32-bit systems. */
const SUPPORTED_SYSTEM = /-(x64|arm64)\b/;

export function copyAddons(root: string, outdir: string): void {
  for (const name of ADDON_PACKAGES) {
    const prebuilds = join(root, 'node_modules', name, 'prebuilds');
    for (const system of readdirSync(prebuilds)) {
      const file = join(system, `${name}.node`);
      if (!SUPPORTED_SYSTEM.test(system) || !existsSync(join(prebuilds, file))) continue;
      mkdirSync(join(outdir, 'native', system), { recursive: true });
      copyFileSync(join(prebuilds, file), join(outdir, 'native', file));
    }
  }
}

/** The code of a module in `dist` that exports this package's addon. */
export function addonLoader(name: string): string {
  // One build of the locks serves both glibc and musl.
  const libc =
    name === LOCKS ? "''" : "(require('node:fs').existsSync('/etc/alpine-release') ? '-musl' : '')";
  return `
    const system = process.platform + '-' + process.arch + ${libc};
    const path = require('node:path');
    process.dlopen(module, path.toNamespacedPath(path.join(__dirname, 'native', system, '${name}.node')));`;
}
