/** Asks sudo whether the SSH user may run a command, without running it. */
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { parseLines } from './host-boot.ts';

/** A program, and its arguments as sudoers expects them. */
export type SudoCommand = readonly [program: string, args: string];

export interface SudoAnswer {
  /** Whether the user is root, or may run the command without a password. */
  readonly isAllowed: boolean;
  /** The command as it is written in sudoers. */
  readonly rule: string;
}

/** Takes the program and its arguments. Changes nothing. */
export const SUDO_PROBE = `
echo "user=$(id -u)"
echo "path=$(command -v "$1")"
if [ "$(id -u)" = 0 ]; then exit; fi
echo "permitted=$(sudo -n -l "$1" $2)"
echo "$(LC_ALL=C sudo -n -l)"`;

export function sudoProbe([program, args]: SudoCommand): readonly string[] {
  return ['sh', '-c', SUDO_PROBE, 'sudo', program, args];
}

export function parseSudo([program, args]: SudoCommand, { stdout }: CommandResult): SudoAnswer {
  const fields = parseLines(stdout);
  const permitted = fields.get('permitted') ?? '';
  return {
    isAllowed: fields.get('user') === '0' || (permitted !== '' && !needsPassword(permitted, stdout)),
    rule: `${fields.get('path') || (program.startsWith('/') ? program : `/usr/bin/${program}`)} ${args}`,
  };
}

/** `sudo -l COMMAND` also succeeds if the rule asks for a password, which only the list of rules shows. The last match counts. */
function needsPassword(command: string, listing: string): boolean {
  if (listing.includes('!authenticate')) return false;
  const rules = [...listing.matchAll(/^\s+\([^)]*\) (.*)$/gm)].flatMap(([, line = '']) => {
    let isPasswordless = false;
    // A tag applies to the commands that follow it on its line.
    return line.split(', ').map((entry) => {
      if (entry.includes('PASSWD: ')) isPasswordless = entry.includes('NOPASSWD: ');
      return { pattern: entry.replace(/^(?:[A-Z_]+: )+/, ''), isPasswordless };
    });
  });
  const rule = rules.findLast(({ pattern }) => matches(pattern, command));
  return rule !== undefined && !rule.isPasswordless;
}

/** sudo compares files and not paths, so a rule for /bin/systemctl also applies to /usr/bin/systemctl. */
function matches(pattern: string, command: string): boolean {
  const withoutFolder = (text: string): string => text.replace(/^\S*\//, '');
  const [allowed, requested] = [withoutFolder(pattern), withoutFolder(command)];
  return pattern === 'ALL' || matchesWildcard(requested, allowed) || requested.startsWith(`${allowed} `);
}
