/** Validates job options, in the same way for the configuration and for requests. */
import { z } from 'zod';
import { type Fault, issuesOf, unknownKeys, zodMessage } from '../../common/validation-messages.ts';

/** Making a schema costs more than the check. So would compiling it, which `jitless` prevents. */
const strictSchemas = new WeakMap<z.ZodType, z.ZodType>();

/** Returns all errors at once, including unknown options; empty if the options are valid. */
export function optionFaults(options: z.ZodType, given: unknown): Fault[] {
  return issuesOf(strict(options).safeParse(given, { error: zodMessage, jitless: true }).error);
}

/** Makes an object schema strict: job files declare plain objects, which would silently drop unknown keys. */
function strict(options: z.ZodType): z.ZodType {
  if (!(options instanceof z.ZodObject)) return options;
  return strictSchemas.getOrInsertComputed(options, () =>
    options.clone({ ...options.def, catchall: z.never(), error: unknownKeys('option') }),
  );
}
