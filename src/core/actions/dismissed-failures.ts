/** The table of failures that an operator has dismissed in the console. The job still counts as failing. */

/** The table: job → the id of its failed run that was dismissed. A later failure is shown again. */
export const DISMISSED_FAILURES = 'dismissed-failures';
