/** Opens the installation for `status`, which must answer while the configuration file has errors. */
import { existsSync } from 'node:fs';
import { readControlSettings } from '../config/control-settings.ts';
import { standInsForConfig } from '../config/last-configuration.ts';
import { ConfigError, readFirst } from '../config/read-config.ts';
import { type Installation, type OpenOptions, openInstallation } from './installation.ts';

/** Throws the errors of the file if it is not certain where the data is, or if there is none. See `Config.standIn`. */
export async function openDespiteErrors(options: OpenOptions): Promise<Installation> {
  try {
    return await openInstallation(options);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const place = { path: options.path, env: process.env, cwd: process.cwd() };
    const settings = await readControlSettings(place).catch(() => undefined);
    if (settings === undefined || !existsSync(settings.stateDir)) throw error;
    for (const standIn of await standInsForConfig(settings.stateDir, (await readFirst(place)).text)) {
      try {
        return await openInstallation({ ...options, standIn: { ...standIn, faults: error.faults } });
      } catch (other) {
        if (!(other instanceof ConfigError)) throw other;
      }
    }
    throw error;
  }
}
