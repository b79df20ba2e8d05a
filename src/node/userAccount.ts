/** The user's entry in the system's database. Containers often run with an id that has none. */
import { userInfo, type UserInfo } from 'node:os';

export function userAccount(): UserInfo<string> | null {
  try {
    return userInfo();
  } catch {
    return null;
  }
}
