/** The system calls that Node lacks. They come from an addon, which is loaded with the first lock. */
import { WnError } from '../../core/errors.js';
import { SYSTEM } from '../system/current.js';

export type NativeCalls = (typeof import('fs-native-extensions'))['default'];

let loaded: NativeCalls | undefined;

export async function loadNativeCalls(): Promise<NativeCalls> {
  try {
    return (loaded ??= (await import('fs-native-extensions')).default);
  } catch (cause) {
    throw nativePackageError('fs-native-extensions', cause);
  }
}

/** Explains why a package with a native part didn't load. */
export function nativePackageError(name: string, cause: unknown): WnError {
  return new WnError('failed', `no build of the package ${name} for this system can be loaded`, {
    safe: 'nothing is lost',
    hint: 'wn supports only 64-bit Linux, macOS and Windows (x64 or arm64). On those, install wn again, on a disk that isn’t mounted with noexec',
    cause,
  });
}

export function loadedNativeCalls(): NativeCalls | undefined {
  return loaded;
}

/**
 * Gives two files each other's name in one step. False if nothing happened: the system or the file
 * system can't, as with NFS and most FUSE drivers, or `loadNativeCalls` hasn't run.
 */
export function swapFiles(one: string, other: string): boolean {
  if (loaded === undefined || !SYSTEM.files.swapsFiles) return false;
  try {
    loaded.swapSync(one, other);
    return true;
  } catch {
    return false;
  }
}
