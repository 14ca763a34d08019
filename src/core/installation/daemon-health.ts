/** The health of the daemon on this machine. Reads only `http` and `stateDir` of the configuration: no secret and no job. */

import { isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { z } from 'zod';
import { issuesOf, zodMessage } from '../../common/validation-messages.ts';
import { baseFolderOf } from '../config/places.ts';
import { ConfigError, readFirst, stateDirIn } from '../config/read-config.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import { file } from '../config/schema-parts.ts';
import { Listen } from '../config/schemas/http.ts';
import { readSections } from '../config/sections.ts';
import { parseYaml } from '../config/yaml.ts';
import { whyDaemonIsNotReady } from './daemon-readiness.ts';
import { localDaemons } from './daemon-status.ts';

export interface DaemonHealth {
  readonly url: string;
  readonly ready: boolean;
  /** Why it is not ready. */
  readonly why?: string;
}

const LOOPBACK_OF_WILDCARD: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Throws `ConfigError` if the configuration does not say where the daemon listens. */
export async function daemonHealth(path: string | undefined): Promise<DaemonHealth> {
  const { listen, tls, stateDir } = await readHttpSettings(path);
  const host = LOOPBACK_OF_WILDCARD[listen.host] ?? listen.host;
  const url = `${tls ? 'https' : 'http'}://${isIPv6(host) ? `[${host}]` : host}:${listen.port}`;
  const why = await whyDaemonIsNotReady(url, {
    certificate: tls && (await readKeyFile(tls.cert)),
    healthKeys: localDaemons(stateDir).flatMap(({ healthKey }) => healthKey ?? []),
  });
  return why === undefined ? { url, ready: true } : { url, ready: false, why };
}

async function readHttpSettings(path: string | undefined) {
  const { env } = process;
  const found = await readFirst({ path, env, cwd: process.cwd() });
  const yaml = parseYaml(found.text);
  const data = yaml.faults.length === 0 ? (yaml.data ?? {}) : readSections(found.text, ['http', 'stateDir']);
  const consequence = 'Because of this, the address of the daemon is unknown.';
  if (data === undefined) throw new ConfigError(found.place, yaml.faults, consequence);

  const cwd = baseFolderOf(found.file, process.cwd());
  const tls = z.object({ cert: file({ env, cwd }) }).optional();
  const schema = z.object({ http: z.object({ listen: Listen, tls }).prefault({}) });
  const parsed = await schema.safeParseAsync(data, { error: zodMessage });
  if (!parsed.success) throw new ConfigError(found.place, issuesOf(parsed.error), consequence);
  return { ...parsed.data.http, stateDir: resolve(cwd, stateDirIn(data)) };
}
