/**
 * apt and dnf on a simulated hypervisor. Their lines and exit codes were recorded from apt 2.6.1, dpkg 1.21, dnf 4.14
 * and RPM 4.18. A contract test puts the same questions to these programs and to the real ones.
 */
import { type HostPackageState, type SimulatedUpdate, sourceVersionOf } from './packages.ts';
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';
import { unlines } from './text-programs.ts';

export const APT_PROGRAMS: Readonly<Record<string, ShellProgram>> = {
  'dpkg-query': dpkgQuery,
  'apt-cache': aptCache,
  'apt-get': aptGet,
};
export const DNF_PROGRAMS: Readonly<Record<string, ShellProgram>> = { rpm, dnf };

const MIRROR = 'http://mirror.example.org/debian-security';
const seconds = (ms: number): number => Math.floor(ms / 1000);

function dpkgQuery({ args, machine: { packages, setup }, streams }: ShellSession): number {
  if (args[0] === '-S') return Number(!setup?.vendorDriver?.isPackaged);
  if (args[0] !== '-W') return rejectArguments(streams, 'dpkg-query', args);
  const rows = packages.installed().map(({ name, version, source, at }) => {
    const status = name === packages.state.unfinished ? 'iF ' : 'ii ';
    return `${status} ${name} ${version} ${source} ${sourceVersionOf(version)} ${seconds(at)}`;
  });
  return writeOut(streams, unlines(rows));
}

function aptCache({ args, machine, streams }: ShellSession): number {
  const packages = machine.packages.seenWith(args);
  const [verb, ...names] = args;
  const offered = packages.offered();
  if (verb === 'pkgnames')
    return writeOut(
      streams,
      unlines(offered.map(({ name }) => name).filter((name) => name.startsWith(names[0] ?? ''))),
    );
  if (verb === 'show') {
    const shown = packages.installed().filter(({ name }) => names.includes(name));
    return writeOut(
      streams,
      unlines(shown.map(({ name, source }) => `Package: ${name}\nSource: ${source}\n`)),
    );
  }
  if (verb === 'policy') return writeOut(streams, unlines(showPolicy(packages, names)));
  if (verb !== 'madison') return rejectArguments(streams, 'apt-cache', args);
  const rows = offered
    .filter(({ name }) => names.includes(name))
    .map(
      ({ name, version }) =>
        `${name.padStart(10)} | ${version.padStart(10)} | ${MIRROR} bookworm-security/main amd64 Packages`,
    );
  return writeOut(streams, unlines(rows));
}

function showPolicy(packages: HostPackageState, names: readonly string[]): string[] {
  const [installed, offered, pending] = [packages.installed(), packages.offered(), packages.pending()];
  return [...new Set(names)].flatMap((name) => {
    const versions = [...new Set(offered.filter((one) => one.name === name).map(({ version }) => version))];
    if (versions.length === 0) return [];
    const present = installed.find((one) => one.name === name)?.version;
    const isPinned = pending.some((update) => update.name === name && update.isPinned);
    const table = versions.flatMap((version) => [
      version === present ? ` *** ${version} ${isPinned ? 1001 : 500}` : `     ${version} 500`,
      `        500 ${MIRROR} bookworm-security/main amd64 Packages`,
      ...(version === present ? ['        100 /var/lib/dpkg/status'] : []),
    ]);
    const candidate = (isPinned && present) || versions[0];
    return [
      `${name}:`,
      `  Installed: ${present ?? '(none)'}`,
      `  Candidate: ${candidate}`,
      '  Version table:',
      ...table,
    ];
  });
}

function aptGet(session: ShellSession): number {
  const { args, machine, streams, user } = session;
  const packages = machine.packages.seenWith(args);
  const fail = (text: string): number => failWith(session, `E: ${text}`, 100);
  if (args[0] === '--version') return writeOut(streams, 'apt 2.6.1 (amd64)\n');
  if (args[0] === '--simulate') return writeOut(streams, unlines(simulate(packages, args.slice(1))));
  if (user.id !== 0)
    return fail('Could not open lock file /var/lib/dpkg/lock-frontend - open (13: Permission denied)');
  const unreachable = `Failed to fetch ${MIRROR}  Could not connect to mirror.example.org:80`;
  if (args.includes('update'))
    return packages.refresh() || !args.includes('--error-on=any') ? 0 : fail(unreachable);
  if (args.slice(1).some((arg) => /^\w[^=]*$/.test(arg))) streams.lacks?.('these packages');
  if (args[0] === 'purge') {
    packages.removeKernels(args);
    return 0;
  }
  if (args[0] !== 'install') return rejectArguments(streams, 'apt-get', args);

  const updates = listNamedUpdates(packages, args);
  if (updates.some(({ isHeld }) => isHeld))
    return fail('Held packages were changed and -y was used without --allow-change-held-packages.');
  if (packages.state.fault === 'mirror down') return fail(unreachable);
  if (args.includes('--download-only'))
    return writeOut(streams, 'Download complete and in download only mode\n');
  if (!packages.install(updates)) return fail('Sub-process /usr/bin/dpkg returned an error code (1)');
  return writeOut(streams, unlines(updates.map(({ name, to }) => `Setting up ${name} (${to}) ...`)));
}

function listNamedUpdates(packages: HostPackageState, args: readonly string[]): SimulatedUpdate[] {
  const installable = [
    ...packages.pending(),
    ...(args.includes('--only-upgrade') ? [] : packages.superseded()),
  ];
  return installable.filter(({ name, to }) => args.includes(`${name}=${to}`));
}

function simulate(packages: HostPackageState, [verb, ...args]: readonly string[]): string[] {
  if (verb === 'upgrade') return simulateUpgrade(packages.pending());
  if (verb === 'install') return simulateUpgrade(listNamedUpdates(packages, args));
  const removed =
    verb === 'autoremove'
      ? packages.unneeded()
      : packages.installed().filter(({ name }) => args.includes(name));
  return removed.map(({ name, version }) => `${verb === 'purge' ? 'Purg' : 'Remv'} ${name} [${version}]`);
}

function simulateUpgrade(pending: readonly SimulatedUpdate[]): string[] {
  const held = pending
    .filter(({ isHeld, isPinned, from }) => isHeld && !isPinned && from !== undefined)
    .map(({ name }) => name);
  const describe = ({ name, from, to, isSecurity }: SimulatedUpdate): string => {
    const origin = isSecurity ? 'Debian-Security:12/oldstable-security' : 'Debian:12.15/oldstable';
    return `Inst ${name} ${from === undefined ? '' : `[${from}] `}(${to} ${origin} [amd64])`;
  };
  return [
    'Reading package lists...',
    'Calculating upgrade...',
    ...(held.length > 0 ? ['The following packages have been kept back:', `  ${held.join(' ')}`] : []),
    ...pending.filter(({ isHeld }) => !isHeld).map(describe),
  ];
}

function rpm({ args, machine: { packages, setup }, streams }: ShellSession): number {
  if (args[0] === '-qf') return Number(!setup?.vendorDriver?.isPackaged);
  if (args[0] !== '-qa') return rejectArguments(streams, 'rpm', args);
  const rows = packages
    .installed()
    .map(
      ({ name, version, source, at }) =>
        ` ${name} ${version} x86_64 ${source}-${version.replace(/^\d+:/, '')}.src.rpm ${seconds(at)}`,
    );
  return writeOut(streams, unlines(rows));
}

function dnf(session: ShellSession): number {
  const { args, machine, streams, user } = session;
  const packages = machine.packages.seenWith(args);
  const [verb, ...names] = args.filter((arg) => !/^[-%]/.test(arg));
  const fail = (text: string): number => failWith(session, `Error: ${text}`, 1);
  const unlocked = packages
    .pending()
    .filter(({ isHeld }) => !isHeld || args.includes('--disableplugin=versionlock'))
    .filter(({ isSecurity }) => isSecurity || !args.includes('--security'));
  if (args[0] === '--version') return writeOut(streams, '4.14.0\n');
  if (verb === 'check-update') {
    if (unlocked.length === 0) return 0;
    writeOut(
      streams,
      unlines([
        '',
        ...unlocked.map(({ name, to }) => `${`${name}.x86_64`.padEnd(40)} ${to.padEnd(28)} baseos`),
      ]),
    );
    return 100;
  }
  if (verb === 'updateinfo')
    return writeOut(streams, 'i ALSA-2026:1 Important/Sec. kernel-core-5.14.0-687.5.1.el9_8.x86_64\n');
  if (verb === 'repoquery' && args.some((arg) => arg.includes('source_name'))) {
    const shown = packages.installed().filter(({ name }) => names.includes(name));
    return writeOut(streams, unlines(shown.map(({ name, source }) => `${name} ${source}\n`)));
  }
  if (verb === 'repoquery' && args.some((arg) => arg.includes('repoid')))
    return writeOut(streams, 'repo=baseos\n');
  if (verb === 'repoquery') {
    const offered = packages.offered().filter(({ name }) => names.includes(name));
    return writeOut(streams, unlines(offered.map(({ name, version }) => `${name} ${version}\n`)));
  }
  if (verb !== 'makecache' && verb !== 'upgrade')
    return failWith(session, `No such command: ${verb}. Please use /usr/bin/dnf --help`, 1);
  if (user.id !== 0)
    return fail(
      'This command has to be run with superuser privileges (under the root user on most systems).',
    );
  if (verb === 'makecache')
    return packages.refresh() ? 0 : fail("Failed to download metadata for repo 'baseos'");

  const named = [...unlocked, ...(names.length === 0 ? [] : packages.superseded())].filter(
    (update) => names.length === 0 || names.includes(fullNameOf(update)),
  );
  const files = names.filter((name) => name.endsWith('.rpm')).map((path) => machine.files().get(path));
  if (!files.every((content) => content !== undefined)) return rejectArguments(streams, 'dnf', args);
  const updates = [...named, ...packages.superseded(files)];
  if (args.includes('--assumeno')) {
    const rows = updates.map(({ name, to }) => ` ${name}  x86_64  ${to}  baseos  1.2 M`);
    writeOut(streams, unlines(['Upgrading:', ...rows, '', 'Transaction Summary']));
    return failWith(session, 'Operation aborted.', 1);
  }
  if (packages.state.fault === 'mirror down') return fail('Error downloading packages:');
  if (!args.includes('--downloadonly') && !packages.install(updates)) return fail('Transaction failed');
  const folder = args.find((arg) => arg.startsWith('--destdir='))?.split('=')[1];
  // Only kernels are simulated as files, each of which holds its release.
  for (const image of folder === undefined ? [] : named.filter(({ name }) => name === 'kernel-core'))
    machine.temporary.write(`${folder}/${fullNameOf(image)}.rpm`, `${image.to}.x86_64`);
  return writeOut(streams, 'Complete!\n');
}

function fullNameOf({ name, to }: SimulatedUpdate): string {
  return `${name}-${to}.x86_64`;
}

function failWith({ streams }: ShellSession, line: string, exit: number): number {
  streams.err(`${line}\n`);
  return exit;
}

/** `stat -c FORMAT FILE…` for the package manager's lock, the times of its lists and the sizes of the files in /boot. */
export function stat({ args, machine, streams }: ShellSession): number {
  const [flag, format = '', ...files] = args;
  if (format.endsWith('%d %i')) return writeOut(streams, `${format.replace('%d %i', '65024 402116')}\n`);
  if (flag !== '-c' || !/%[YZs]$/.test(format)) return rejectArguments(streams, 'stat', args);
  const values = files
    .filter((file) => machine.files().has(file))
    .map((file) =>
      format.endsWith('%s') ? sizeOf(file) : seconds(machine.packages.seenWith([file]).listsAt),
    );
  writeOut(streams, unlines(values.map((value) => `${format.slice(0, -2)}${value}`)));
  return Number(values.length < files.length);
}

function sizeOf(file: string): number {
  return file.includes('initrd') ? 61_204_418 : 8_152_768;
}

/** A site's script that switches nested virtualisation off from the next boot on. */
export function disableNestedKvm(session: ShellSession): number {
  if (session.user.id !== 0)
    return failWith(session, 'cannot create /etc/modprobe.d/kvm.conf: Permission denied', 2);
  session.machine.packages.disableNesting();
  return 0;
}

/** A site's script that locks the host to another snapshot of its repositories. */
export function selectSnapshot(session: ShellSession): number {
  const [name = ''] = session.args;
  if (session.user.id !== 0) return failWith(session, 'cannot create /etc/snapshot: Permission denied', 2);
  return session.machine.packages.selectSnapshot(name) ? 0 : failWith(session, `no snapshot ${name}`, 1);
}
