import type { ConsoleModule } from '../../../core/console/console-module.ts';
import { link } from '../../../core/console/parts/blocks.ts';
import { releasesPage } from './releases.ts';

export default {
  pages: { '/releases': releasesPage },
  sections: [{ path: '/releases', title: 'Releases', icon: 'box', shortcut: 'e' }],
  subjects: { release: { trail: link('/releases', 'Releases') } },
} satisfies ConsoleModule;
