/** What Nightshift must find and do on a host with apt or dnf. The real programs and the simulated ones take this test. */
import { expect, it } from 'vitest';
import type { Clients } from '../../src/context.ts';
import type { Host } from '../../src/core/hosts/host.ts';
import type { RequiredFix } from '../../src/modules/hypervisors/options/required-fixes.ts';
import {
  PACKAGE_MANAGERS,
  packageCommandAsRoot,
} from '../../src/modules/hypervisors/updates/package-managers/package-managers.ts';
import type {
  PackageQuestion,
  Refresh,
} from '../../src/modules/hypervisors/updates/package-managers/package-probe.ts';
import { askPackages } from '../../src/modules/hypervisors/updates/package-managers/steps/ask-packages.ts';
import { simulateTransaction } from '../../src/modules/hypervisors/updates/package-managers/steps/simulate-transaction.ts';
import { selectUpdates } from '../../src/modules/hypervisors/updates/patched/update-rules.ts';
import {
  buildPackageQuestion,
  planUpdates,
} from '../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { judgeFix } from '../../src/modules/hypervisors/updates/required-fixes/judge-fix.ts';
import type { Published } from './package-roots.ts';

export interface ContractHost extends Host, Disposable {
  publish(...packages: readonly Published[]): void;
  refresh(): void;
  hold(name: string): void;
  boot(release: string): void;
  breakMirror(): void;
}

type Pair = readonly [old: Required<Published>, fixed: Required<Published>];

export interface Distribution {
  readonly system: string;
  /** The `source` of a kernel is its release. */
  readonly kernel: Pair;
  readonly laterKernel: Required<Published>;
  readonly qemu: Pair;
  readonly library: Pair;
}

const pair = (name: string, source: string, old: string, fixed: string): Pair => [
  { name, source, version: old },
  { name, source, version: fixed },
];
const kernel = (version: string, source: string) => ({ name: 'kernel', version, source });

export const DEBIAN: Distribution = {
  system: 'debian 12',
  kernel: [kernel('6.1.176-1', '6.1.0-50-amd64'), kernel('6.1.177-1', '6.1.0-51-amd64')],
  laterKernel: kernel('6.1.178-1', '6.1.0-52-amd64'),
  qemu: pair('qemu-system-x86', 'qemu', '1:7.2+dfsg-7+deb12u18', '1:7.2+dfsg-7+deb12u19'),
  library: pair('libssl3', 'openssl', '3.0.17-1~deb12u2', '3.0.18-1~deb12u1'),
};
export const ALMALINUX: Distribution = {
  system: 'almalinux 9',
  kernel: [
    kernel('5.14.0-687.5.1.el9_8', '5.14.0-687.5.1.el9_8.x86_64'),
    kernel('5.14.0-687.24.1.el9_8', '5.14.0-687.24.1.el9_8.x86_64'),
  ],
  laterKernel: kernel('5.14.0-687.30.1.el9_8', '5.14.0-687.30.1.el9_8.x86_64'),
  qemu: pair('qemu-kvm-core', 'qemu-kvm', '17:10.1.0-17.el9_8', '17:10.1.0-17.el9_8.4'),
  library: pair('openssl-libs', 'openssl', '1:3.5.5-2.el9_8', '1:3.5.5-3.el9_8'),
};

const RUN = { timeoutMs: 120_000 };

export function askPackagesOf(host: Host, question: PackageQuestion) {
  const clients: Partial<Clients> = { host: () => host };
  return askPackages(clients as Clients, 'hv01', question, new AbortController().signal);
}

/** Asks about one fix as a survey does. The boot loader starts the newest kernel. */
export async function lookAt(host: Host, fix: RequiredFix, refresh: Refresh = false) {
  const fixes = { 'CVE-1': fix };
  const question = { ...buildPackageQuestion(fixes), refresh };
  const answer = await askPackagesOf(host, question);
  if (answer.kind === 'unknown') throw new Error(answer.why);
  const manager = PACKAGE_MANAGERS[answer.packages.manager];
  const newest = answer.packages.kernels.toSorted((a, b) => manager.compare(a.version, b.version)).at(-1);
  const judged = { ...answer.packages, nextKernel: newest?.release ?? '' };
  const { state, findings } = judgeFix(fix, judged);
  const run = (command: 'download' | 'install', install: 'needed' | 'all') =>
    host.run(packageCommandAsRoot(manager, manager[command](selectUpdates(judged, { install, fixes }))), RUN);
  return {
    state,
    ...findings[0],
    ...planUpdates(judged, { install: 'needed', fixes }),
    ...answer,
    finding: findings[0].kind,
    run,
  };
}

/** `open` returns a host that has the old packages and has booted since, and whose repository also offers nginx. */
export function testPackageContract(
  { system, kernel, laterKernel, qemu, library }: Distribution,
  open: () => ContractHost,
): void {
  const requiring = (name: string, version: string): RequiredFix => ({
    by: '2026-12-01',
    fixedIn: { [system]: { [name]: version } },
  });
  const kernelFix = requiring('kernel', kernel[1].version);

  it('follows a kernel fix from an old snapshot to the reboot', async () => {
    using host = open();
    expect(await lookAt(host, kernelFix)).toMatchObject({
      state: 'not-available',
      other: kernel[0].version,
      signs: [],
    });

    host.publish(kernel[1], library[1]);
    expect(await lookAt(host, kernelFix)).toMatchObject({ state: 'not-available' });
    const offered = await lookAt(host, kernelFix, true);
    expect(offered).toMatchObject({
      state: 'needs-update',
      kernel: kernel[1].source,
      remedies: { 'CVE-1': 'install' },
    });

    expect(await offered.run('download', 'needed')).toMatchObject({ exit: 0 });
    expect(await offered.run('install', 'needed')).toMatchObject({ exit: 0 });
    const installed = await lookAt(host, kernelFix);
    expect(installed).toMatchObject({ state: 'needs-reboot', running: kernel[0].version });
    expect(installed.packages.repositories).toMatchObject({ pending: [{ name: library[0].name }] });

    host.boot(kernel[1].source);
    expect(await lookAt(host, kernelFix)).toMatchObject({
      state: 'fixed',
      running: kernel[1].version,
      signs: [],
    });
  });

  it('sees a kernel on offer that the host has skipped for a later one', async () => {
    using host = open();
    host.publish(laterKernel);
    expect(await (await lookAt(host, kernelFix, true)).run('install', 'all')).toMatchObject({ exit: 0 });
    host.publish(kernel[1]);

    expect((await lookAt(host, kernelFix, true)).packages.repositories).toMatchObject({
      pending: [],
      offered: { kernel: expect.arrayContaining([kernel[1].version]) },
    });
  });

  it('sees a new kernel in its private lists, and leaves those of the host alone', async () => {
    using host = open();
    host.publish(kernel[1]);

    const { state, packages, selected } = await lookAt(host, kernelFix, 'private');
    const install = PACKAGE_MANAGERS[packages.manager].install(selected);

    expect(state).toBe('needs-update');
    expect(await simulateTransaction(host, packages, install, new AbortController().signal)).toEqual({
      kind: 'resolved',
      packages: expect.arrayContaining([selected.at(-1)?.name]),
    });
    expect(await lookAt(host, kernelFix)).toMatchObject({ state: 'not-available' });
  });

  it('does not call QEMU fixed until the host has booted since its update', async () => {
    using host = open();
    const fix = requiring(qemu[1].source, qemu[1].version);
    host.publish(qemu[1], library[1]);

    expect(await (await lookAt(host, fix, true)).run('install', 'all')).toMatchObject({ exit: 0 });

    const installed = await lookAt(host, fix);
    expect(installed).toMatchObject({ state: 'needs-reboot', status: { inactive: ['qemu'] } });
    expect(installed.packages.repositories).toMatchObject({ pending: [] });
    host.boot(kernel[0].source);
    expect(await lookAt(host, fix)).toMatchObject({ state: 'fixed', status: { kind: 'none' } });
  });

  it('plans no drain for packages that are held or locked', async () => {
    using host = open();
    host.hold('kernel');
    host.hold(qemu[0].name);
    host.publish(kernel[1], qemu[1]);
    host.refresh();

    for (const fix of [kernelFix, requiring(qemu[1].name, qemu[1].version)])
      expect(await lookAt(host, fix)).toMatchObject({
        state: 'needs-update',
        finding: 'held-back',
        signs: [],
        status: { held: expect.arrayContaining(['kernel', 'qemu']) },
      });
  });

  it('tells a package that is not installed from a misspelt one', async () => {
    using host = open();

    expect(await lookAt(host, requiring('nginx', '1.22.1-10'))).toMatchObject({ state: 'not-affected' });
    expect(await lookAt(host, requiring('ngin.', '1.22.1-10'))).toMatchObject({ finding: 'unknown-package' });
  });

  it('reports a dead mirror when it refreshes the lists and when it downloads', async () => {
    using host = open();
    host.publish(kernel[1]);
    host.refresh();
    host.breakMirror();

    const look = await lookAt(host, kernelFix, true);

    expect(look.packages.repositories).toMatchObject({
      refreshFailure: expect.stringMatching(/^(E|Error): /),
    });
    expect((await look.run('download', 'needed')).exit).not.toBe(0);
  });
}
