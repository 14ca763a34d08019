/** `upgrade-backend-ai` from one long-term release to the newest, with the real command line, migrations and PostgreSQL. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { asTyped } from '../../../src/common/text/shell-quote.ts';
import { sectionItems } from '../../support/report-sections.ts';
import { ENVIRONMENT, HOST } from './support/backend-ai-host.ts';
import { PLATFORM_MS, startJobDaemon } from './support/job-daemon.ts';
import {
  AS_MANAGER,
  BACKUP,
  bootRealBackendAi,
  compareWithNewSchema,
  HAS_BACKEND_AI,
  PSQL,
} from './support/real-backend-ai.ts';

const PATH = ['25.16.0', '25.17.1', '25.18.1', '25.19.2', '26.2.5', '26.3.3', '26.4.10', '26.7.0', '26.8.1'];
const WITH_MANUAL_STEP = ['26.3.3', '26.7.0', '26.8.1'];
const UPSTREAM_DIFFERENCES = new URL('../../samples/backend-ai-schema-differences.txt', import.meta.url);
const ACCOUNTS = `${PSQL} backend --command='SELECT email, main_access_key FROM users ORDER BY 1'`;

it.skipIf(!HAS_BACKEND_AI)(
  'takes a database from 25.15 to the schema of 26.8, although the daemon is killed (needs BACKEND_AI_PROGRAMS)',
  { timeout: 3 * PLATFORM_MS },
  async () => {
    const machines = await bootRealBackendAi('25.15.12');
    onTestFinished(() => machines.close());
    const sh = (script: string) => machines.sh(HOST, `${AS_MANAGER}; ${script}`);
    const accounts = await sh(ACCOUNTS);
    await using daemon = await startJobDaemon(machines, 'upgrade-backend-ai', {
      components: { manager: [HOST], agent: [HOST] },
      environment: ENVIRONMENT,
      backup: BACKUP,
      settleSeconds: 0,
      pollSeconds: 1,
    });
    const id = await daemon.start('--go', '--option', 'release=26.8.1', '--option', 'shortest=true');
    const approve = async (key: string) =>
      expect(
        await daemon.nightshift('approve', id, key, '--answer', 'yes', '--reason', 'test'),
      ).toMatchObject({ exit: 0 });
    for (const release of PATH) await approve(`upgrade to ${release}`);

    for (const release of WITH_MANUAL_STEP) {
      const asked = await daemon.until(
        id,
        ({ waiting }) => waiting?.for.includes(`steps for ${release}`) === true,
      );
      expect(asked.error).toBeUndefined();
      // The operator does what the plan announced before the first stop.
      const step = sectionItems(asked.report, 'manual').find((item) => item.startsWith(release)) ?? '';
      const [, command = ''] = /`(.+)`/.exec(step) ?? [];
      await sh(
        command.startsWith('alembic') ? command : `${PSQL} backend ${asTyped(['--command', command])}`,
      );
      await approve(`${release}: by hand`);
      if (release !== '26.3.3') continue;
      // The database is then stamped with an earlier revision than it has, to fill a gap of 26.4.
      await sh(`timeout 900 sh -c 'until pgrep -f "[a]lembic upgrade 1cc9b47e0a8e"; do sleep 0.5; done'`);
      await daemon.crash();
    }
    const { error, report } = await daemon.until(id);

    expect(error).toBeUndefined();
    expect(report?.headline).toMatch(/^Backend\.AI has been upgraded to 26\.8\.1/);
    expect(await sh('alembic current')).toMatch(/^\w+ \(head\)$/);
    expect(await sh('backend.ai mgr etcd get manager/status')).toBe('running');
    expect(accounts).toContain('admin@lablup.com');
    expect(await sh(ACCOUNTS)).toBe(accounts);
    const upstream = readFileSync(UPSTREAM_DIFFERENCES, 'utf8').match(/^\w.*/gm);
    expect(new Set(await compareWithNewSchema(machines))).toEqual(new Set(upstream));
  },
);
