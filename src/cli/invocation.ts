/** How the person called Nightshift, so that the commands that it suggests work in the same shell. */

/** `nightshift`, with the `npx` or `sudo` that it was started by. */
export function programAsTyped(env: NodeJS.ProcessEnv): string {
  if (env.npm_command === 'exec' && /^"?nightshift\b/.test(env.npm_lifecycle_script ?? ''))
    return 'npx nightshift';
  const [bySudo = ''] = (env.SUDO_COMMAND ?? '').split(' ');
  if (!/\/nightshift(\.js)?$/.test(bySudo)) return 'nightshift';
  const program = bySudo.endsWith('.js') ? bySudo : 'nightshift';
  return (env.USER ?? 'root') === 'root' ? `sudo ${program}` : `sudo -u ${env.USER} ${program}`;
}
