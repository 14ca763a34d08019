/** For the option `removedSteps` of the jobs that write to owners. */

/** The steps in which earlier releases wrote a separate mail for each subject. */
export const SEPARATE_MAIL_STEPS = [
  'tell the owners',
  'ask the owners about their resizes',
  'announce the moves',
  'announce restarts',
];
