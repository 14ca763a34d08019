/** Rolling updates of clustered services, such as Galera, RabbitMQ and etcd. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'rolling-updates',
  requires: ['openstack', 'hypervisors'],
  background: () => import('./watch/watch-followers.ts'),
  jobGuides: { 'roll-services': 'docs/guides/controllers.md' },
});
