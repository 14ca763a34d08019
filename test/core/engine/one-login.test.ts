/** How many logins are kept, and for how long. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { IdleLogins, MAX_IDLE_LOGINS, withOneLogin } from '../../../src/core/engine/one-login.ts';

function openPool() {
  const idle = new IdleLogins();
  const ended: string[] = [];
  const logIn = (host: string) => ({
    connection: { end: () => void ended.push(host) },
    openedAt: performance.now(),
    checksum: '1 1',
  });
  return { idle, ended, logIn };
}

it('closes the login that has been idle for the longest time when there are too many', () =>
  withOneLogin(async () => {
    const { idle, ended, logIn } = openPool();

    for (let n = 0; n <= MAX_IDLE_LOGINS; n += 1) idle.keep(`hv${n}`, logIn(`hv${n}`));

    expect(ended).toEqual(['hv0']);
  }));

it('closes a login a minute after it was opened, whether it is idle or has been in use', () =>
  withOneLogin(async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { idle, ended, logIn } = openPool();
    const [quick, slow] = [logIn('quick'), logIn('slow')];

    vi.advanceTimersByTime(59_000);
    idle.keep('quick', quick);
    expect(ended).toEqual([]);
    vi.advanceTimersByTime(1000);
    idle.keep('slow', slow);

    expect(ended).toEqual(['quick', 'slow']);
  }));

it('keeps no login on a host that cannot tell whether it is out of date', () =>
  withOneLogin(async () => {
    const { idle, ended, logIn } = openPool();

    idle.keep('hv1', { ...logIn('hv1'), checksum: undefined });

    expect(ended).toEqual(['hv1']);
  }));
