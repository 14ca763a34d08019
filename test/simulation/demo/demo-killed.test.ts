/** Further nights of the demo in one folder: stopped and continued, then begun again beside another demo. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Demo, demos, SMALL } from './demos.ts';

const { home, demo } = demos();

describe('the demo', () => {
  it('stops the demo on SIGTERM, and continues it on the next start', async () => {
    const first = demo(...SMALL);
    await first.says(/cannot be migrated/);
    first.child.kill('SIGTERM');
    const stopped = await first.ended;
    const second = await demo(...SMALL).ended;

    expect(stopped.exit).toBe(143);
    expect(stopped.out).toContain('The demo has stopped. To continue this night, run: npm run demo');
    expect({ exit: second.exit, err: second.err }).toEqual({ exit: 0, err: '' });
    expect(second.out).toContain('The interrupted night continues');
  });

  it('the demo starts a new simulated night after the previous one has finished, and a second demo gets its own ports and folder', async () => {
    const first = demo(...SMALL);
    const portsOf = async ({ says }: Demo, folder: string) => {
      await says(/Pakiti has reported/);
      const [, api] = /listen: 127\.0\.0\.1:(\d+)/.exec(
        readFileSync(join(home, folder, 'nightshift.yaml'), 'utf8'),
      )!;
      const [, cloud] = /127\.0\.0\.1:(\d+)/.exec(readFileSync(join(home, folder, 'clouds.yaml'), 'utf8'))!;
      return [Number(cloud), Number(api)];
    };
    const ports = await portsOf(first, 'demo');
    const second = demo(...SMALL, '--seed', '9');
    const others = await portsOf(second, 'demo-2');
    const ends = await Promise.all([first.ended, second.ended]);

    expect(ends.map(({ exit, err }) => ({ exit, err }))).toEqual([
      { exit: 0, err: '' },
      { exit: 0, err: '' },
    ]);
    expect(new Set([...ports, ...others]).size).toBe(4);
    expect(first.out()).not.toContain('The interrupted night continues');
    expect(existsSync(join(home, 'demo-2', 'mail'))).toBe(true);
    expect(second.out()).toContain(join(home, 'demo-2', 'nightshift.yaml'));
    expect(second.out()).toContain(`Another demo is running in ${join(home, 'demo')}; `);
  });
});
