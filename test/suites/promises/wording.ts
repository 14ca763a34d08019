/** How the simulated people and the checker understand Nightshift's words. Nothing else in this suite reads sentences. */
import type { DeliveredMail } from './site/relay.ts';

export const CLAIMS = {
  patchedCount: /(\d+) of (\d+) (?:hypervisors?|machines?) (?:is|are) patched/,
  ownersNotified: /(?:has|have) been (?:notified|told)|(?:was|were) (?:notified|told)/,
  deadlineMet: /should be met|should be done by/,
  deadlineInDanger: /will be missed|may be missed|at risk|overdue|has passed|was missed/i,
  allIsWell: /Nothing needs attention/,
  harm: /(?:was|were|has been|have been) lost|servers? lost|crashed/,
  nextStep:
    /nightshift (?!show|why)\w+|openstack \w+|jobs\.[\w-]+\.|\b(?:Add|Raise|Remove|Set|Lift|Repair|Fix) /,
};

export const ADVICE = {
  liftHold: /\b(?:held|hold|pin|pinned)\b/,
  renew: /[Rr]enew|newer snapshot/,
  finishInstallation: /dpkg --configure|initramfs|installation/,
  enableHost: /Enable it in Nova/,
  addCapacity: /\b[Aa]dd (?:a hypervisor|or free)|\badds? \d[\d,.]* [GT]iB/,
};

/** Mails wrap their lines anywhere. */
export function flatText({ subject, text }: DeliveredMail): string {
  return `${subject} ${text}`.replaceAll(/\s+/g, ' ');
}

export function mentions(text: string, name: string): boolean {
  return new RegExp(`(?<![\\w-])${name}(?![\\w-])`).test(text);
}

export function serversNamedIn(mail: DeliveredMail): string[] {
  return [...new Set(flatText(mail).match(/\bvm-\d+\b/g))];
}

export function asksForConsent({ subject }: DeliveredMail): boolean {
  return /\?|\bagree|Reminder/i.test(subject);
}

export function announcesRestart({ subject }: DeliveredMail): boolean {
  return /(?:will|may) be (?:restarted|shut down)/.test(subject);
}
