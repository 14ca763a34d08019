/** For `check-config --connect`: where a hypervisor keeps libvirt, its next kernel, and which sudo rules its SSH user lacks. Only reads. */

import { formatCount } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { type Connection, runCheck, skipped } from '../../../core/connections/check.ts';
import type { Host } from '../../../core/hosts/host.ts';
import { parseNextKernel, sudoCommandOf } from '../machine/next-boot/next-kernel.ts';
import { followGrubbyCommand, GRUBBY_IS_IGNORED } from '../machine/next-boot/pin-commands.ts';
import { askDefinedDomains, type DefinedDomains } from '../machine/probes/defined-domains.ts';
import { findMissingRule, guestEndProbe } from '../machine/probes/guest-end.ts';
import { guestsProbe, type HostGuests, parseHostGuests } from '../machine/probes/host-guests.ts';
import { LIBVIRT_PLACES } from '../machine/probes/libvirt-places.ts';
import { needProbe } from '../machine/probes/reboot-need.ts';
import type { SudoAnswer } from '../machine/probes/sudo-rules.ts';
import { describeNoAccess } from '../names/data-finding.ts';
import { ASK_BOOT_LOADER } from '../options/need-options.ts';
import { REBOOT_COMMAND as DEFAULT_REBOOT_COMMAND } from '../options/reboot-options.ts';
import type { SiteRules } from '../options/site-rules.ts';
import { askRightToInstall, askRightToReboot, askSudo } from '../updates/install/steps/ask-rights.ts';

/** A hypervisor that has accepted the login. */
export interface HypervisorLogin {
  readonly name: string;
  readonly user: string;
  readonly host: Host;
  readonly options: SiteRules;
}

/** What Nightshift can do without. */
interface LibvirtGaps {
  readonly lacksLogs: boolean;
  readonly all: DefinedDomains;
}

const COMMAND_MS = 30_000;
const LOGGED_IN_TARGET = {
  address: '`ssh.port`, `ssh.addresses` and `ssh.jump`',
  isReachable: true,
} as const;

/** Never rejects. */
export async function checkAccess(login: HypervisorLogin): Promise<Connection[]> {
  return [
    ...(await checkGuests(login)),
    await checkNextKernel(login),
    await checkReboot(login),
    ...(await checkInstall(login)),
  ];
}

async function checkGuests(login: HypervisorLogin): Promise<Connection[]> {
  const { name, host, options } = login;
  const probe = guestsProbe(options.listDomains);
  const fix = 'Check that libvirt is running, and that the SSH user can see all processes in /proc.';
  const whenSlow = `libvirt is probably hanging. Check whether it answers \`virsh list\` on ${name}.`;
  // `runCheck` keeps only a sentence or an error, so the check passes its other results out through this object.
  const captured: { guests?: HostGuests; sudoAdvice?: string } & Partial<LibvirtGaps> = {};
  const checked = await runCheck({ name: 'guests', ...LOGGED_IN_TARGET, fix, whenSlow }, async (signal) => {
    const guests = parseHostGuests(await host.run(probe, { signal, timeoutMs: COMMAND_MS }));
    captured.guests = guests;
    const logRule = findMissingRule(await host.run(guestEndProbe('none'), { signal, timeoutMs: COMMAND_MS }));
    const listRules = guests.needsSudoRule && guests.place ? LIBVIRT_PLACES[guests.place].sudo : [];
    const all = await askDefinedDomains((argv) => host.run(argv, { signal, timeoutMs: COMMAND_MS }), options);
    Object.assign(captured, { lacksLogs: logRule !== undefined, all });
    const lacksAllRule = all.kind === 'no-access' && all.lacks === 'sudo-rule';
    const allRules = lacksAllRule && guests.place ? LIBVIRT_PLACES[guests.place].all.sudo : [];
    const commands = [...listRules, ...allRules, ...(logRule === undefined ? [] : [logRule])];
    if (commands.length > 0)
      captured.sudoAdvice = howToAllow(
        login,
        await Promise.all(commands.map((command) => askSudo(host, command, signal))),
      );
    if (!guests.known) throw new Error(`${name}: ${guests.why}`);
    return `${name} is running ${formatCount(Math.max(guests.domains.length, guests.processes), 'guest')}`;
  });
  const { guests, sudoAdvice } = captured;
  if (!guests?.known) return [{ ...checked, fix: sudoAdvice ?? checked.fix }];
  return [checked, describeLibvirt(guests, sudoAdvice, captured)];
}

/** It is no failure if libvirt cannot be asked, because reboots work without it. */
function describeLibvirt(
  { place, notAsked: whyNotAsked }: Extract<HostGuests, { known: true }>,
  sudoAdvice: string | undefined,
  { lacksLogs, all }: Partial<LibvirtGaps>,
): Connection {
  if (whyNotAsked === undefined) {
    const where =
      place === undefined ? 'through the command in the option listDomains' : LIBVIRT_PLACES[place].where;
    const gaps = [
      lacksLogs && 'its logs cannot be read, so a guest that shuts itself down may count as lost',
      all?.kind !== 'listed' &&
        'its stopped domains cannot be listed, so the host cannot be shown to hold no data',
    ].filter((gap) => gap !== false && gap !== undefined);
    if (gaps.length === 0) return { name: 'libvirt', result: 'ok', detail: `responds ${where}` };
    const fixes = [
      all?.kind === 'no-answer' && asSentence(all.why),
      all?.kind === 'no-access' && all.lacks === 'command' && asSentence(describeNoAccess(all)),
      sudoAdvice,
    ];
    const detail = `responds ${where}, but ${gaps.join(', and ')}`;
    return { name: 'libvirt', result: 'ok', detail, fix: fixes.filter(Boolean).join(' ') };
  }
  return {
    ...skipped('libvirt', `${whyNotAsked}, so guests are counted by their QEMU processes only`),
    fix:
      sudoAdvice ??
      'Set the option listDomains of reboot-hypervisors to a command that prints the active domains.',
  };
}

async function checkNextKernel(login: HypervisorLogin): Promise<Connection> {
  const { name, host, options } = login;
  const command = options.nextKernel;
  const fix = "Check the host's boot loader, and the option nextKernel of reboot-hypervisors.";
  return checkWithAdvice({ name: 'next kernel', ...LOGGED_IN_TARGET, fix }, async (signal, advise) => {
    const answer = await host.run(needProbe(command), { signal, timeoutMs: COMMAND_MS });
    const next = parseNextKernel(answer);
    if ('kernel' in next && next.ignoresGrubby) {
      advise(
        `It may keep an old kernel after an update. To cure that, run this on the host: ${followGrubbyCommand()}`,
      );
      return `${name} is only assumed to boot kernel ${next.kernel} next. ${GRUBBY_IS_IGNORED}`;
    }
    if ('kernel' in next && !next.isAssumed) return `${name} will boot kernel ${next.kernel} next`;
    // The built-in probe may have failed to read the boot loader only because a sudo rule is missing.
    const sudoCommand = command === ASK_BOOT_LOADER ? sudoCommandOf(answer) : undefined;
    const sudo = sudoCommand && (await askSudo(host, sudoCommand, signal));
    if (sudo?.isAllowed === false) advise(howToAllow(login, [sudo]));
    if ('unknown' in next) throw new Error(`${name}: ${next.unknown}`);
    return `${name} is assumed to boot kernel ${next.kernel} next, because the GRUB menu cannot be read`;
  });
}

async function checkReboot(login: HypervisorLogin): Promise<Connection> {
  const { name, user, options } = login;
  const check = {
    name: 'right to reboot',
    ...LOGGED_IN_TARGET,
    fix: 'Check that the SSH user can run sudo.',
  };
  if (options.reboot !== DEFAULT_REBOOT_COMMAND)
    return skipped(
      check.name,
      'the custom command in the option "reboot" cannot be tested without rebooting the host',
    );
  return checkWithAdvice(check, async (signal, advise) => {
    const answer = await askRightToReboot(login.host, signal);
    if (answer.isAllowed) return `${user} is allowed to reboot ${name}; no reboot was requested`;
    advise(howToAllow(login, [answer]));
    throw new Error(`sudo does not allow ${user} to reboot ${name} without a password`);
  });
}

/** Only with the option `install`. */
async function checkInstall(login: HypervisorLogin): Promise<Connection[]> {
  const { name, user, host, options } = login;
  if (options.install === undefined) return [];
  const check = {
    name: 'right to install',
    ...LOGGED_IN_TARGET,
    fix: 'The option install needs apt or dnf on the host.',
  };
  const checked = await checkWithAdvice(check, async (signal, advise) => {
    const right = await askRightToInstall(host, signal);
    if (right === undefined) throw new Error(`${name} has neither apt nor dnf`);
    if (right.isAllowed)
      return `${user} is allowed to run ${right.program} on ${name}; nothing was installed`;
    advise(`This rule amounts to root access. ${howToAllow(login, [right])}`);
    throw new Error(`sudo does not allow ${user} to install packages on ${name} without a password`);
  });
  return [checked];
}

/** Like `runCheck`, but the probe may call `advise` to give a more specific fix, even if the check passes. */
async function checkWithAdvice(
  check: Parameters<typeof runCheck>[0],
  probe: (signal: AbortSignal, advise: (fix: string) => void) => Promise<string>,
): Promise<Connection> {
  const advice: { fix?: string } = {};
  const checked = await runCheck(check, (signal) =>
    probe(signal, (fix) => {
      advice.fix = fix;
    }),
  );
  return { ...checked, ...advice };
}

export function howToAllow({ user }: HypervisorLogin, answers: readonly SudoAnswer[]): string {
  const rules = [...new Set(answers.map(({ rule }) => rule))].join(', ');
  return `Add this line to /etc/sudoers.d/nightshift on each hypervisor: ${user} ALL=(root) NOPASSWD: ${rules}`;
}
