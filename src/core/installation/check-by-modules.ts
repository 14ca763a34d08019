/** Runs the configuration checks that modules provide in addition to their schemas. */
import type { Config } from '../config/read-config.ts';
import { contributions } from '../module-api/contributions.ts';

/** Returns warnings. Throws `ConfigError`. */
export async function checkByModules(config: Config): Promise<string[]> {
  const warnings: string[] = [];
  for (const check of await contributions('checkConfig')) warnings.push(...(await check(config)));
  return warnings;
}
