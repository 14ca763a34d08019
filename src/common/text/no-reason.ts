/** What is recorded when a person gives no reason for an action. */

/** The value of a field that holds a reason. Sentences leave it out. */
export const NO_REASON = 'no reason given';

/** For recorded fields: `cancelled by kim: wrong host`, or only `cancelled by kim`. The Lua scripts have the same function. */
export function withReason(text: string, reason: string): string {
  return reason === NO_REASON ? text : `${text}: ${reason}`;
}

/** For sentences: `kim has claimed it: "disk swap"`, or only `kim has claimed it`. */
export function quoteReason(text: string, reason: string): string {
  return reason === NO_REASON || reason === '' ? text : `${text}: "${reason}"`;
}

const IN_STORED_TEXT = new RegExp(`: ${NO_REASON}(?=$|[.;)])| \\(${NO_REASON}\\)`, 'gm');

/** For text that has the reason inside it, such as the field `why` of a freeze, or the error of a stored run. */
export function withoutNoReason(text: string): string {
  return text.replaceAll(IN_STORED_TEXT, '');
}
