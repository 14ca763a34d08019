/** sudo on a simulated hypervisor. Its texts and exit codes are those of sudo 1.9.13 on Debian 12. */

import { matchesWildcard } from '../../../common/text/wildcard.ts';
import { type ShellSession, writeOut } from './program.ts';

type Run = (session: ShellSession, argv: readonly string[]) => Promise<number>;

/** Supports `sudo [-n] [NAME=VALUE…] COMMAND` and `sudo -n -l [COMMAND]`. No password is ever typed. */
export async function sudo(session: ShellSession, run: Run): Promise<number> {
  const { machine, user, streams } = session;
  const args = session.args[0] === '-n' ? session.args.slice(1) : session.args;
  const rules = user.id === 0 ? ['ALL'] : (machine.setup?.sudoRules ?? ['ALL']);
  const isListing = args[0] === '-l';
  const variables = args.slice(
    0,
    Math.max(
      0,
      args.findIndex((arg) => !/^[A-Z_]+=/.test(arg)),
    ),
  );
  const argv = args.slice(Number(isListing) + variables.length);
  const [program = '', ...rest] = argv;
  const path = program.startsWith('/') ? program : `/usr/${/grub/.test(program) ? 'sbin' : 'bin'}/${program}`;
  const rule = rules.findLast((one) => allows(one.replace(/^SETENV: /, ''), path, rest.join(' ')));
  const isAllowed = rule !== undefined;

  if (isListing && rules.length > 0) {
    if (argv.length > 0) return isAllowed ? writeOut(streams, `${[path, ...rest].join(' ')}\n`) : 1;
    const heading = `User ${user.name} may run the following commands on ${machine.name}:`;
    return writeOut(streams, `${heading}\n    (root) NOPASSWD: ${rules.join(', ')}\n`);
  }
  if (isAllowed && variables.length > 0 && !/^(?:ALL$|SETENV: )/.test(rule)) {
    const names = variables.map((variable) => variable.split('=')[0]).join(', ');
    streams.err(`sudo: sorry, you are not allowed to set the following environment variables: ${names}\n`);
    return 1;
  }
  if (isAllowed) return run({ ...session, user: { name: 'root', id: 0 } }, argv);
  streams.err('sudo: a password is required\n');
  return 1;
}

/** The arguments of a rule may have `*`, or are a regular expression between `^` and `$`. Without any, all are allowed. */
function allows(rule: string, path: string, args: string): boolean {
  if (rule === 'ALL' || rule === path) return true;
  if (!rule.startsWith(`${path} `)) return false;
  const allowed = rule.slice(path.length + 1);
  return /^\^.*\$$/.test(allowed)
    ? new RegExp(allowed).test(args)
    : matchesWildcard(args, allowed.replaceAll('\\=', '='));
}
