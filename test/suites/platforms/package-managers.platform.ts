/** The real apt, dpkg, dnf and RPM, each in a root directory with a repository of its own. */
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareRpmVersions } from '../../../src/modules/hypervisors/names/versions.ts';
import { ALMALINUX, DEBIAN, lookAt, testPackageContract } from '../../support/package-contract.ts';
import { AptRoot, DnfRoot, withOldPackages } from '../../support/package-roots.ts';
import { versionPairs } from '../../support/version-oracle.ts';

const by = '2026-12-01';

describe.skipIf(!existsSync('/usr/bin/apt-get'))('the real apt', () => {
  const open = () => withOldPackages(new AptRoot(), DEBIAN);
  const fix = { by, fixedIn: { 'debian 12': { kernel: DEBIAN.kernel[1].version } } };
  testPackageContract(DEBIAN, open);

  it('does not count a kernel whose installation failed halfway', async () => {
    using host = open();
    host.publish({ ...DEBIAN.kernel[1], postinst: 'echo "No space left on device" >&2; exit 1' });

    expect(await (await lookAt(host, fix, true)).run('install', 'needed')).toMatchObject({ exit: 100 });

    expect(await lookAt(host, fix)).toMatchObject({ state: 'unknown', finding: 'unfinished', remedies: {} });
  });

  it('counts security updates of other packages, and plans no drain for them', async () => {
    using host = open();
    host.publish(DEBIAN.library[1]);

    expect(await lookAt(host, fix, true)).toMatchObject({ status: { security: 1 }, signs: [] });
  });

  it('does not take missing package lists for an answer', async () => {
    using host = open();
    rmSync(host.path('/var/lib/apt/lists'), { recursive: true });

    expect(await lookAt(host, fix)).toMatchObject({ state: 'unknown', finding: 'no-lists' });
  });
});

describe.skipIf(!DnfRoot.isInstalled)('the real dnf', () => {
  const open = () => withOldPackages(new DnfRoot(), ALMALINUX);
  const fix = { by, fixedIn: { 'almalinux 9': { kernel: ALMALINUX.kernel[1].version } } };
  testPackageContract(ALMALINUX, open);

  it('counts security updates of other packages, and plans no drain for them', async () => {
    using host = open();
    host.publish(ALMALINUX.library[1]);
    host.advise(ALMALINUX.library[1]);

    expect(await lookAt(host, fix, true)).toMatchObject({ status: { security: 1 }, signs: [] });
  });

  it('does not take missing package lists for an answer, although the site lets dnf skip a repository', async () => {
    using host = open();
    host.shell('rm -r var/cache/dnf/baseos*');
    host.put('/var/cache/dnf/other-1/repodata/primary.xml.gz', '');

    expect(await lookAt(host, fix)).toMatchObject({ state: 'unknown', finding: 'no-lists' });
  });

  it('orders random versions as the real RPM does', async () => {
    const pairs = await fc.sample(versionPairs(['.', '+', '_', '~', '^']), { numRuns: 5000 });
    const script = pairs.map(([a, b]) => `print(rpm.vercmp('${a}', '${b}') .. ' ')`).join('\n');
    using host = new DnfRoot();
    host.put('/compare.lua', script);

    const orders = execFileSync('rpm', ['--eval', `%{lua: dofile('${host.path('/compare.lua')}')}`], {
      encoding: 'utf8',
    });

    const real = orders.trim().split(/\s+/).map(Number);
    expect(pairs.filter(([a, b], i) => Math.sign(compareRpmVersions(a, b)) !== real[i])).toEqual([]);
  });
});
