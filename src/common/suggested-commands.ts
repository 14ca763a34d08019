/**
 * Rewrites suggested commands to match how Nightshift was started. Jobs write `nightshift resume …` into reports and
 * journals without knowing who will read them, so the rewriting happens on output.
 */

/** The commands that texts suggest and that depend on the installation. */
export const SUGGESTED_COMMANDS =
  `accept-redis address addresses announcement approve audit breaker bundle cancel check-config claim claims
  daemon decide drain drains drill exempt findings fleet forecast freeze go-back grep halt health hosts hypervisors import
  init job jobs kill log mail orphan owners patch patch-report reboot rehearse release releases reload replies reply
  reset-breaker resume retry run runs schedule schema sessions show status test test-notification thaw
  token unclaim undrain unexempt unpause why`.split(/\s+/);

const PROGRAM = new RegExp(
  `(?<![\\w/.-]|-u |npx )nightshift(?= (?:${SUGGESTED_COMMANDS.join('|')})(?![\\w~-]))`,
  'g',
);

/** Replaces `nightshift` at the start of each command, for example with `sudo nightshift -c /srv/lab.yaml`. */
export function withProgram(text: string, program = 'nightshift'): string {
  return program === 'nightshift' ? text : text.replaceAll(PROGRAM, () => program);
}

/** The start of a suggested command, which lasts until the end of its text. */
export const COMMAND = /(?<=^|: )(?:nightshift|openstack) (?=[a-z-])/;

/** The same after `withProgram`, and also at the start of a column. */
const TYPED_COMMAND = new RegExp(
  `(?<=^|: | {2})(?:openstack [a-z-]|(?:sudo (?:-u \\S+ )?|npx )?\\S*nightshift(?:\\.js)? (?:-c|--config|${SUGGESTED_COMMANDS.join('|')})(?![\\w~-]))`,
);

/** Where the command begins that ends the text, or -1. */
export function findCommand(text: string): number {
  return text.search(TYPED_COMMAND);
}
