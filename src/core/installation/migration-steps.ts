/** The steps of the migration. The core knows no older format, and gets them only through `useMigration`. */
import type { Config } from '../config/read-config.ts';
import type { DataStep, StoredPlaces } from '../engine/redis/migration.ts';

/** The site's present settings, as far as steps may read them. */
export type MigrationSettings = Pick<Config, 'jobs' | 'mail' | 'timezone'>;

type LoadSteps = () => Promise<readonly DataStep<StoredPlaces & { readonly config: MigrationSettings }>[]>;

let loadSteps: LoadSteps = () =>
  Promise.reject(new Error('The core has no migration. Import src/use-modules.ts first in this program.'));

/** `load` is called only if there is something to migrate. */
export function useMigration(load: LoadSteps): void {
  loadSteps = load;
}

export async function loadMigrationSteps(config: MigrationSettings): Promise<DataStep[]> {
  return (await loadSteps()).map((step) => ({ ...step, run: (places) => step.run({ ...places, config }) }));
}
