/** What other layers may use of who has which right. */
export { isWithinValidityPeriod } from './authority.js';
export {
  checkSignerOwnsCopy,
  denied,
  howMemberGetsRight,
  isMissingRight,
  isUnattended,
  withMemberHint,
} from './denied.js';
export {
  guestTicketOf,
  isGuestTicket,
  memberOfChain,
  memberOfDevice,
  memberBehind,
} from './memberOf.js';
export { Revocations, type RevokeOp } from './revocations.js';
