/** Says which Node.js runs Nightshift, and how it gets security updates. */

export interface NodeRuntime {
  readonly version: string;
  readonly path: string;
}

export const OWN_RUNTIME: NodeRuntime = { version: process.versions.node, path: process.execPath };

export function describeRuntime({ version, path }: NodeRuntime): string {
  if (path.startsWith('/usr/lib/nightshift/'))
    return `${version}, the copy that came with Nightshift; to update it, build the package again with a newer Node.js`;
  if (path.startsWith('/usr/bin/')) return `${version} in ${path}; the system's updates patch it`;
  return `${version} in ${path}; update it as you installed it, or rebuild the container image`;
}

/** A daemon keeps its Node.js until it is restarted. One that does not say which it has causes no warning. */
export function warnOfOtherRuntimes(
  daemons: readonly { readonly pid: number; readonly runtime?: NodeRuntime }[],
  own: NodeRuntime,
): string[] {
  return daemons.flatMap(({ pid, runtime: { version, path } = own }) =>
    version === own.version && path === own.path
      ? []
      : `The daemon (pid ${pid}) is running on Node.js ${version} in ${path}, unlike this command. If you have installed or updated Node.js since its start, restart the daemon.`,
  );
}
