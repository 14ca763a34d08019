/** Relative paths start at the folder of the configuration file, and data that lies elsewhere is never left behind. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readControlSettings } from '../../../src/core/config/control-settings.ts';
import { findStrandedState, type StateFound } from '../../../src/core/config/places.ts';
import { readConfig } from '../../../src/core/config/read-config.ts';
import { readSecret } from '../../../src/core/config/secret.ts';

describe('data outside the configured state directory', () => {
  const [OWN, CHECKOUT, HERE] = ['/srv/ns/config/var', '/srv/ns/var', '/root/var'];

  it.each<[string, Record<string, StateFound>, string | undefined]>([
    ['there is no data anywhere', {}, undefined],
    ['only the configured directory has data', { [OWN]: 'state' }, undefined],
    ['the daemon uses the configured directory', { [OWN]: 'ours', [HERE]: 'state' }, undefined],
    ['the working directory belongs to another site', { [HERE]: 'foreign' }, undefined],
    ['the data is in the checkout', { [CHECKOUT]: 'state', [HERE]: 'state' }, CHECKOUT],
    ['the daemon has used the working directory', { [CHECKOUT]: 'state', [HERE]: 'ours' }, HERE],
    ['two directories have data of unknown origin', { [OWN]: 'state', [CHECKOUT]: 'state' }, CHECKOUT],
  ])('is judged rightly when %s', (_, found, stranded) => {
    const folders = { base: '/srv/ns/config', cwd: '/root' };

    expect(findStrandedState('var', folders, (path) => found[path] ?? 'nothing')).toBe(stranded);
  });

  it.each([
    ['is found in the working directory of the systemd service', 'var', '/var/lib/nightshift/var'],
    ['does not matter if stateDir is absolute', '/state', undefined],
  ])('%s', (_, stateDir, stranded) => {
    const look = (path: string): StateFound => (path === '/var/lib/nightshift/var' ? 'ours' : 'nothing');

    expect(findStrandedState(stateDir, { base: '/etc/nightshift', cwd: '/root' }, look)).toBe(stranded);
  });
});

describe('a command that is run in the folder of another site', () => {
  let [root, a, b] = ['', '', ''];
  beforeEach(() => {
    root = realpathSync(mkdtempSync(join(tmpdir(), 'nightshift-places-')));
    [a, b] = [join(root, 'a'), join(root, 'b')];
    for (const site of [a, b]) mkdirSync(site);
  });
  afterEach(() => rmSync(root, { recursive: true }));

  function siteWith(config: string | Buffer) {
    writeFileSync(join(b, 'nightshift.yaml'), config);
    return { path: '../b/nightshift.yaml', cwd: a, env: { PATH: process.env.PATH }, jobs: {} };
  }
  const latin1 = (text: string) => Buffer.from(text, 'latin1');

  it('takes no jobs, files or secrets from there', async () => {
    mkdirSync(join(a, 'jobs'));
    writeFileSync(join(a, 'key'), 'redis://localhost');

    expect((await readControlSettings(siteWith('jobsDir: jobs'))).jobsDir).toBe(join(b, 'jobs'));
    await expect(readConfig(siteWith('ssh: { config: key }'))).rejects.toThrow(`${b}/key does not exist`);
    await expect(readConfig(siteWith('redis: { url: "file:key" }'))).rejects.toThrow(
      `${b}/key does not exist`,
    );
    await expect(readConfig(siteWith('redis: { url: "cmd:cat key" }'))).rejects.toThrow(
      'failed with exit code',
    );
  });

  it.each([readConfig, readControlSettings])(
    'names data there, instead of starting empty (%#)',
    async (read) => {
      mkdirSync(join(a, 'var/nightshift/redis'), { recursive: true });

      await expect(read(siteWith('timezone: UTC'))).rejects.toMatchObject({
        name: 'ConfigError',
        message: expect.stringContaining(`set \`stateDir: ${a}/var/nightshift\``),
      });
      expect((await read(siteWith(`stateDir: ${a}/var/nightshift`))).stateDir).toBe(`${a}/var/nightshift`);
    },
  );

  it('follows a link from the configured state directory to that data', async () => {
    mkdirSync(join(a, 'var/redis'), { recursive: true });
    symlinkSync(join(a, 'var'), join(b, 'var'));

    expect((await readConfig(siteWith('stateDir: var'))).stateDir).toBe(join(a, 'var'));
  });

  describe('with files that are not UTF-8', () => {
    const REFUSAL = 'is not UTF-8; save it as UTF-8';

    it('refuses the configuration, but still finds Redis for a freeze', async () => {
      const site = siteWith(latin1('# Büro\nstateDir: data\n'));

      await expect(readConfig(site)).rejects.toThrow(REFUSAL);
      expect((await readControlSettings(site)).stateDir).toBe(join(b, 'data'));
    });

    it.each([
      ['a damaged path', latin1('stateDir: büro\n')],
      ['UTF-16', Buffer.from('stateDir: data\n', 'utf16le')],
    ])('does not guess the state directory from %s', async (_, config) => {
      await expect(readControlSettings(siteWith(config))).rejects.toThrow(REFUSAL);
    });

    it('refuses the environment file by its name', async () => {
      writeFileSync(join(b, 'environment'), latin1('PASSWORD=büro\n'));

      await expect(readConfig(siteWith(''))).rejects.toThrow(
        new RegExp(`environment\\s+the file ${REFUSAL}`),
      );
    });

    it('refuses a secret, and does not take a byte order mark for a part of one', async () => {
      writeFileSync(join(b, 'damaged'), latin1('büro'));
      writeFileSync(join(b, 'marked'), '\uFEFFbüro\r\n');

      await expect(readSecret('file:damaged', { cwd: b, env: {} })).rejects.toThrow(
        `${b}/damaged ${REFUSAL}`,
      );
      expect((await readSecret('file:marked', { cwd: b, env: {} })).reveal()).toBe('büro');
    });
  });
});
