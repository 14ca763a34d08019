/** Records in the audit log which tokens a new configuration has added, changed or revoked. */

import { z } from 'zod';
import { parseYaml } from '../config/yaml.ts';
import type { RunControl } from '../engine/runs/run-control.ts';
import { defineTable } from '../engine/table-name.ts';

/** The latest change to each token, by its name. A second daemon that makes the same change finds it here, and adds no entry. */
const TOKEN_CHANGES = defineTable<{ readonly did: string; readonly version: string }>('token-changes');

const WithTokens = z.object({
  http: z.object({ tokens: z.array(z.object({ name: z.string(), sha256: z.string(), may: z.json() })) }),
});

/** Both are texts of the configuration file. */
export async function auditTokens(control: RunControl, before: string, after: string): Promise<void> {
  const [old, next] = [readTokens(before), readTokens(after)];
  for (const name of new Set([...old.keys(), ...next.keys()])) {
    if (old.get(name) === next.get(name)) continue;
    const ifKept = old.has(name) ? 'changed' : 'added';
    const verb = next.has(name) ? ifKept : 'revoked';
    const did = `${verb} the token ${name}`;
    const value = { did, version: next.get(name) ?? old.get(name)! };
    await control
      .via('configuration')
      .setRow({ table: TOKEN_CHANGES, key: name, value }, { by: '', why: '', did });
  }
}

/** By name, a text that differs if the token or its permission does. */
function readTokens(text: string): Map<string, string> {
  const tokens = WithTokens.safeParse(parseYaml(text).data).data?.http.tokens ?? [];
  return new Map(tokens.map(({ name, sha256, may }) => [name, JSON.stringify([sha256.slice(0, 12), may])]));
}
