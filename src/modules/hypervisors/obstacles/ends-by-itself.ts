/** Recognises the reasons against a reboot that pass with time, so that nobody has to act. */
import { type Reason } from '../names/reason.ts';

/** Whether the reason only says that a later campaign takes the hypervisor. */
export function isLaterTurn({ code }: { readonly code: string }): boolean {
  return ['ring', 'window', 'budget', 'room-later', 'outage-ahead', 'room-claimed'].includes(code);
}

export function endsByItself(reason: Reason): boolean {
  if (reason.code === 'notice-period') return !reason.facts.isUndelivered;
  return isLaterTurn(reason) || reason.code === 'restart-planned';
}
