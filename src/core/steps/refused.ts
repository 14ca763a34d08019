/** The codes of reports which say that a run does not do, or would not do, what it was asked. */

/**
 * The run has declined its request and changed nothing. If it was started on the command line, its user sees that, so it
 * does not count as a failure of the job and operators get no mail. In a dry run: a real run would decline.
 */
export const REFUSED = 'refused';

/** A dry run has found that only the closed maintenance window makes a real run decline. */
export const REFUSED_BY_WINDOW = 'refused-by-window';

/** A dry run has found no work for a real run. */
export const NOTHING_TO_DO = 'nothing-to-do';

/** The code of a report whose job has looked for news, and has found none. */
export const NOTHING_NEW = 'nothing-new';
