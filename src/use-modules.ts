/** Hands the modules and the migration to the core. Every program imports this file before any other file of the core. */
import { useMigration } from './core/installation/migration-steps.ts';
import { useModules } from './core/module-api/contributions.ts';
import { MODULES } from './modules.ts';

useModules(MODULES);
useMigration(async () => (await import('./migrations/steps.ts')).MIGRATION_STEPS);
