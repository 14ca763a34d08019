/** The state of a maintenance, a note or a section that people read as "Needs attention". The value is stored. */
export const NEEDS_ATTENTION = 'needs you';
