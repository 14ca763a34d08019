/** The package's entry point, for a site's own jobs: `import { defineJob, z } from 'nightshift'`. */
export { z } from 'zod';
export { PermanentError } from './common/errors.ts';
export { type Context, defineJob, type StepScope } from './context.ts';
