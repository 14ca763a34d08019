/** What is recorded when a person gives no reason for an action. */

export const NO_REASON = 'no reason given';

/** JSON and stored records have it in the place of the reason, as in `cancelled by kim: …`. People need not read it. */
export function withoutNoReason(text: string): string {
  return text.replaceAll(`: ${NO_REASON}`, '').replaceAll(` (${NO_REASON})`, '');
}
