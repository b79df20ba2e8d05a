/** The system calls that Node lacks. They come from an addon, which is loaded with the first lock. */
import { SYSTEM } from '../system/current.js';

export type NativeCalls = (typeof import('fs-native-extensions'))['default'];

let loaded: NativeCalls | undefined;

export async function loadNativeCalls(): Promise<NativeCalls> {
  return (loaded ??= (await import('fs-native-extensions')).default);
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
