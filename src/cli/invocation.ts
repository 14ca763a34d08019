/** How the person called Nightshift, so that the commands that it suggests work in the same shell. */
import { asTyped } from '../common/shell-quote.ts';
import { findConfigFile } from '../config/config-file.ts';

/** ` -c FILE`, or nothing if the file is the one that is found anyway. */
export function configFlag(path: string | undefined): string {
  const environment = { env: process.env, cwd: process.cwd() };
  const file = findConfigFile(path, environment);
  return file === undefined || file === findConfigFile(undefined, environment)
    ? ''
    : ` -c ${asTyped([file])}`;
}

/** `nightshift`, with the `npx` or `sudo` that it was started by. */
export function programAsTyped(env: NodeJS.ProcessEnv): string {
  if (env.npm_command === 'exec' && /^["']?nightshift\b/.test(env.npm_lifecycle_script ?? ''))
    return 'npx nightshift';
  const [bySudo = ''] = (env.SUDO_COMMAND ?? '').split(' ');
  if (!/\/nightshift(\.js)?$/.test(bySudo)) return 'nightshift';
  const program = bySudo.endsWith('.js') ? bySudo : 'nightshift';
  return (env.USER ?? 'root') === 'root' ? `sudo ${program}` : `sudo -u ${env.USER} ${program}`;
}
