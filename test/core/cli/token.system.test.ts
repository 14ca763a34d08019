/** `nightshift token` creates a token, read-only by default, with the configuration line that accepts it. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { findToken } from '../../../src/core/http/tokens.ts';
import { BINARY } from '../../support/nightshift.ts';

async function nightshift(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [BINARY, ...args]);
  return stdout;
}

describe('nightshift token', () => {
  it('creates an API token, and prints the line to add to the configuration', async () => {
    const out = await nightshift('token', 'kim', '--may', 'operate');

    const token = /ns_[\w-]{43}/.exec(out)?.[0] ?? '';
    const tokens = parse(out.split('\n').find((line) => line.includes('sha256')) ?? '') as Parameters<
      typeof findToken
    >[1];
    expect(findToken(`Bearer ${token}`, tokens)).toMatchObject({ name: 'kim', may: 'operate' });
    expect(findToken('Bearer ns_another', tokens)).toBeUndefined();
  });

  it('creates a read-only token by default, and prints JSON with --json', async () => {
    const answer = JSON.parse(await nightshift('--json', 'token', 'prometheus')) as Record<string, string>;

    expect(answer).toMatchObject({ name: 'prometheus', may: 'read' });
    expect(findToken(`Bearer ${answer.token}`, [answer as never])?.name).toBe('prometheus');
  });

  it("writes a team's permission", async () => {
    const out = await nightshift('token', 'storage', '--may', 'operate:*-disks, backup');

    expect(parse(out.split('\n').find((line) => line.includes('sha256')) ?? '')).toMatchObject([
      { name: 'storage', may: { operate: ['*-disks', 'backup'] } },
    ]);
    await expect(nightshift('token', 'storage', '--may', 'backup')).rejects.toThrow('Must be read, operate');
  });

  it.each([['a b'], ['"'], ['7'], ['ü']])('rejects %j as the name of an API token', async (name) => {
    await expect(nightshift('token', name)).rejects.toThrow('Must start with a letter');
  });
});
