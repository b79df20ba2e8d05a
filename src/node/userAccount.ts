/** The user's entry in the system's database. Containers often run with an id that has none. */
import { userInfo, type UserInfo } from 'node:os';
import { tryOr } from '../core/errors.js';

export function userAccount(): UserInfo<string> | null {
  return tryOr(null, () => userInfo());
}
