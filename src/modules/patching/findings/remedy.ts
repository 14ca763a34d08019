/** What the owner of a server has to do about a finding, with commands for its operating system. */

import { type FindingKind, UNSUPPORTED_OS } from '../policy/policy.ts';
import type { Finding, ReportedHost } from '../polls/patch-feed.ts';
import { packageToUpdate } from './kernel-packages.ts';

export type Remedy = {
  readonly kind: 'update' | 'reboot' | 'report';
  /** An instruction without its final punctuation. */
  readonly words: string;
  /** Command to run on the server; empty if there is no general one. */
  readonly command: string;
};

type Problem = Partial<Finding> & { readonly kind: FindingKind };

/**
 * The first match applies. No command names a package: package names come from the machine, and untrusted text must
 * never end up in a command.
 */
const UPDATE_COMMANDS: readonly (readonly [os: RegExp, command: string])[] = [
  [/debian|ubuntu|raspbian|linux ?mint|devuan|kali/i, 'sudo apt update && sudo apt upgrade'],
  [
    /(?:centos|red ?hat|rhel|scientific|oracle)\D*[5-7]\b|amazon linux(?: ami)? (?:2|201\d\S*)(?!\d)/i,
    'sudo yum update',
  ],
  [/rocky|alma|centos|red ?hat|rhel|scientific|oracle|fedora|amazon linux/i, 'sudo dnf upgrade --refresh'],
  [/suse|sles/i, 'sudo zypper refresh && sudo zypper patch'],
  [/alpine/i, 'sudo apk upgrade --update-cache'],
  [/\barch\b|manjaro/i, 'sudo pacman -Syu'],
  [/freebsd/i, 'sudo freebsd-update fetch install && sudo pkg upgrade'],
];

const OUTSIDE_SYSTEM =
  'Update or reconfigure the affected software. Updating the operating system may not be enough';
const AS_ADVISED =
  'Where the scanner gives advice, follow it. Updating the operating system may not be enough';
const NEW_SYSTEM =
  'Upgrade to a release of the operating system that is still supported, or replace the server';
/** Ubuntu marks the versions of its paid maintenance with `+esm1` or `~esm1`, and scanners name it in their titles. */
const EXTENDED_SUPPORT = /[+~]esm\d|\bESM\b/;
const UBUNTU_PRO =
  'Some of these updates are available only with Ubuntu Pro. First attach the server to a subscription, or upgrade it to a newer release of Ubuntu';
const WITHOUT_FIX = 'If no fix exists yet, remove or disable the affected software, or ask us for advice';
const OLD_KERNELS =
  'After the reboot, remove the old kernels, because our check may report them although they are not running. Keep the one that "uname -r" shows';
const SCANNER_LOGIN =
  'Our scanner could not log in to the server. Check that the scanner account still exists and can log in';

/** For the findings of one server, as a poll has shown them. */
export function remediesForShown(
  findings: readonly { readonly kind: FindingKind; readonly shown?: Finding }[],
  report: Pick<ReportedHost, 'os' | 'kernel' | 'scanFailed'> | undefined,
  reporter?: string,
): Remedy[] {
  return remediesFor(
    findings.flatMap(({ kind, shown }) =>
      [shown, ...(shown?.elsewhere ?? [])].map((one) => ({ ...one, kind })),
    ),
    { os: report?.os, kernel: report?.kernel, reporter, scanFailed: report?.scanFailed },
  );
}

/** `os`: as the machine reports it, such as `Rocky Linux 9.3`. `reporter`: the program that sends its reports. */
export function remediesFor(
  problems: readonly Problem[],
  {
    os = '',
    kernel,
    reporter,
    scanFailed = false,
  }: {
    readonly os?: string | undefined;
    /** The running kernel, if the feed names it. */
    readonly kernel?: string | undefined;
    readonly reporter?: string | undefined;
    readonly scanFailed?: boolean | undefined;
  },
): Remedy[] {
  const ofSystem = problems.filter(({ noFix, outsideSystem }) => !noFix && !outsideSystem);
  const updates = ofSystem.filter(({ kind }) => kind === 'advisory' || kind === 'updates');
  const needsReboot = ofSystem.some((one) => one.kind === 'reboot' || packageToUpdate(one) === 'kernel');
  const [, update = ''] = UPDATE_COMMANDS.find(([name]) => name.test(os)) ?? [];
  const reboot = update === '' ? '' : 'sudo reboot';
  const remedies: Remedy[] = [];
  if (updates.some(({ fixed, title }) => EXTENDED_SUPPORT.test(`${fixed} ${title}`)))
    remedies.push({ kind: 'update', words: UBUNTU_PRO, command: '' });
  if (updates.length > 0)
    remedies.push({ kind: 'update', words: howToUpdate(os, update, needsReboot), command: update });
  if (needsReboot) {
    const words = updates.length > 0 ? 'Reboot even if there was nothing to install' : 'Reboot the server';
    remedies.push({ kind: 'reboot', words, command: reboot });
  } else if (update !== '' && updates.some((one) => one.package === undefined && one.packages === undefined))
    remedies.push({ kind: 'reboot', words: 'Then reboot, in case the kernel is affected', command: reboot });
  // A scanner that lists installed packages finds the earlier kernels, which distributions keep.
  if (
    kernel === undefined &&
    ofSystem.some((one) => one.installed !== undefined && packageToUpdate(one) === 'kernel')
  )
    remedies.push({ kind: 'update', words: OLD_KERNELS, command: '' });
  const outside = problems.filter(
    ({ id, noFix, outsideSystem }) => outsideSystem && !noFix && id !== UNSUPPORTED_OS,
  );
  const isAdvised = outside.every(({ solution }) => solution !== undefined);
  if (outside.length > 0)
    remedies.push({ kind: 'update', words: isAdvised ? AS_ADVISED : OUTSIDE_SYSTEM, command: '' });
  if (problems.some(({ id }) => id === UNSUPPORTED_OS))
    remedies.push({ kind: 'update', words: NEW_SYSTEM, command: '' });
  if (problems.some(({ noFix }) => noFix)) remedies.push({ kind: 'update', words: WITHOUT_FIX, command: '' });
  if (problems.some(({ kind }) => kind === 'silence'))
    remedies.push({ kind: 'report', words: scanFailed ? SCANNER_LOGIN : howToReport(reporter), command: '' });
  return remedies;
}

function howToReport(reporter: string | undefined): string {
  return reporter === undefined
    ? 'Check that the server is running, that its firewall and security groups let our checks in, and that any program that reports its packages still runs'
    : `Check that the server is running and online, and that ${reporter} runs daily`;
}

function howToUpdate(os: string, command: string, needsReboot: boolean): string {
  const task = needsReboot ? 'Install updates, then reboot' : 'Install updates';
  if (command !== '') return `${task}. Log in to the server and run`;
  return `${task}. Use ${/windows/i.test(os) ? 'Windows Update' : 'the update tool of your operating system'}`;
}
