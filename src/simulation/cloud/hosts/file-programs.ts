/** Programs that change the temporary files of a simulated hypervisor. */
import { rejectArguments, type ShellProgram, type ShellSession } from './program.ts';
import { isTemporary } from './temporary-files.ts';

export const FILE_PROGRAMS: Readonly<Record<string, ShellProgram>> = { mkdir, mv, rm };

/** `mkdir [-p] [-m MODE] FOLDER`, in a folder that exists. */
function mkdir({ args, machine: { temporary }, streams }: ShellSession): number {
  const path = args.at(-1) ?? '';
  const isKnown = /^(?:-p ?)?(?:-m \d+)?$/.test(args.slice(0, -1).join(' '));
  if (!isKnown || !isTemporary(path) || !temporary.has(path.replace(/\/[^/]+$/, '')))
    return rejectArguments(streams, 'mkdir', args);
  if (temporary.has(path) && args[0] !== '-p') {
    streams.err(`mkdir: cannot create directory '${path}': File exists\n`);
    return 1;
  }
  temporary.write(`${path}/`, '');
  return 0;
}

/** `mv FROM TO`, where `TO` does not exist yet. */
function mv({ args, machine: { temporary }, streams }: ShellSession): number {
  const [from = '', to = ''] = args;
  if (args.length !== 2 || !args.every(isTemporary) || !temporary.has(from) || temporary.has(to))
    return rejectArguments(streams, 'mv', args);
  temporary.rename(from, to);
  return 0;
}

/** `rm -rf PATH…` */
function rm({ args, machine: { temporary }, streams }: ShellSession): number {
  const [flags, ...paths] = args;
  if (flags !== '-rf' || !paths.every(isTemporary)) return rejectArguments(streams, 'rm', args);
  for (const path of paths) temporary.remove(path);
  return 0;
}
