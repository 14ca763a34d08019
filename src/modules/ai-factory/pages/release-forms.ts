/** The form that confirms the checksum of a release. It offers no checksum to pick: that must come from another source. */

import { NO_REASON } from '../../../common/text/no-reason.ts';
import { actionFields } from '../../../core/console/forms/action-fields.ts';
import { type ConsoleForms, perform, subjectOf } from '../../../core/console/forms/form.ts';
import { CONFIRM_RELEASE } from '../actions/releases.ts';

const forms: ConsoleForms = {
  'confirm-release': {
    open(visit) {
      const version = subjectOf(visit, 'version');
      return {
        title: `Confirm the checksum of ${version}`,
        details:
          'The next run of watch-announcements will check the bundle against this checksum. Take it from a source that you trust, not from the announcement.',
        fields: actionFields(CONFIRM_RELEASE, {
          sha256: { label: 'SHA-256' },
          why: { label: 'Where did you get the checksum?' },
        }),
        button: 'Confirm the checksum',
        async submit({ sha256, why = NO_REASON }) {
          await perform(visit, CONFIRM_RELEASE, {
            params: { version },
            body: { sha256: sha256?.trim().toLowerCase(), why },
          });
          return { text: `The checksum of ${version} is confirmed.` };
        },
      };
    },
  },
};

export default forms;
