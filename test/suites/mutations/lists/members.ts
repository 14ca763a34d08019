/** Bugs in the guards that keep a creator who has left from deciding, and a member from being taken for one. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/openstack';
const DEPARTURES = ['test/modules/openstack/owners/departures.test.ts'];
const PAGES = ['test/modules/openstack/owners/pages/owner-pages.test.ts'];

export const MEMBERS = [
  ...mutantsOf(
    `${SOURCE}/fleet/membership.ts`,
    ['test/modules/openstack/fleet/membership.test.ts'],
    [
      [
        'a federated user has left although she was never shown',
        "isFederated ? 'unlisted' : byRoles",
        'byRoles',
      ],
      ['a user who may be federated has left', 'if (isFederated === undefined) return last;', ''],
    ],
  ),
  ...mutantsOf(`${SOURCE}/api/memberships.ts`, DEPARTURES, [
    ['a member whom list_limit hides has left', 'wouldLeave && mayBeCut.has(creator.projectId)', 'false'],
  ]),
  ...mutantsOf(
    `${SOURCE}/owners/recipient.ts`,
    ['test/modules/openstack/owners/recipient.test.ts'],
    [['a creator who has left stays the owner', 'if (departed.has(server.id))', 'if (false)']],
  ),
  ...mutantsOf(`${SOURCE}/owners/steps/departures.ts`, DEPARTURES, [
    ['her links still show her other servers in the project', 'examples.size === 0 ?', 'true ?'],
  ]),
  ...mutantsOf(`${SOURCE}/owners/former-owners.ts`, PAGES, [
    ['the link of a creator who has left still opens', 'hasNone ? undefined :', 'false ? undefined :'],
    ['a link about two projects shows the one that she has left', '{ ...question, withdrawn }', 'question'],
  ]),
  ...mutantsOf(`${SOURCE}/owners/pages/routes.ts`, PAGES, [
    [
      'a creator who has left can answer until the next run',
      "if (method === 'POST') await",
      'if (false) await',
    ],
  ]),
  ...mutantsOf('src/modules/patching/actions/replies.ts', PAGES, [
    ['the offer of a creator who has left is accepted', 'await recheckOwners(context.engine, servers);', ''],
  ]),
  ...mutantsOf('src/modules/hypervisors/notices/steps/read-notices.ts', PAGES, [
    [
      'a notice to a creator who has left allows a shutdown',
      'await isFormerOwner({ table }, id, notice.email)',
      'false',
    ],
  ]),
  ...mutantsOf('src/modules/hypervisors/notices/consent/steps/read-consent.ts', PAGES, [
    [
      'the contact is not asked in place of a creator who has left',
      'await isFormerOwner({ table }, id, email)',
      'false',
    ],
  ]),
  ...mutantsOf(
    'src/modules/ai-factory/announcements/mail-source.ts',
    ['test/modules/ai-factory/clients/announcements/list-shapes.test.ts'],
    [
      [
        'anybody on the host of a list is taken for a list',
        '!lists.map(postingAddress).includes(address)',
        '!lists.map(postingAddress).map(domainOf).includes(domainOf(address))',
      ],
    ],
  ),
];
