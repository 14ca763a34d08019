# The commands that upgrade an OSISM cloud, in the order used by OSISM's own testbed (July 2026). Networking is upgraded
# after the message queue, followed by Ceph. Neutron and Nova come before the services that depend on them.
# The keys are explained in scs.yaml.

before:
  - read the OSISM release notes, and rehearse the upgrade on a test cloud
  - set manager_version in environments/manager/configuration.yml, run `make sync`, then commit and push
  - remove tags from environments/kolla/images.yml that you set for fixes which the new release includes

pullFirst: true

commands:
  # Outside its container, run.sh prompts for the vault password unless .vault_pass is in its own folder, so a link to that
  # file exists while it runs.
  - name: configuration
    operatorUser: true
    run:
      - sh
      - -ec
      - &run-sh >-
        cd /opt/configuration/environments/manager;
        if [ -e ../.vault_pass ] && [ ! -e .vault_pass ]; then ln -sf ../.vault_pass .; trap "rm -f .vault_pass" EXIT; fi;
        ./run.sh $0
      - configuration
  - name: manager
    operatorUser: true
    run: [sh, -ec, *run-sh, manager]
    felt: "operators: the osism command and the manager's web interfaces are unavailable for a few minutes"
  - name: workers
    run: [timeout, "600", sh, -c, "until osism get tasks; do sleep 5; done"]
  # Gives the vault password to the new workers. The file .vault_pass contains the password, or is a script that prints it.
  - name: vault
    operatorUser: true
    run:
      - sh
      - -ec
      - >-
        f=/opt/configuration/environments/.vault_pass; [ -e $f ] || exit 0; cd ${f%/*};
        if [ -x $f ]; then p=$($f); else p=$(cat $f); fi; printf %s "$p" | osism set vault password
  - { apply: facts }
  - { apply: openstackclient }

  - { apply: common, action: upgrade }
  - { apply: loadbalancer, action: upgrade, felt: "everybody: all APIs are unavailable for a few seconds" }
  - { apply: opensearch, action: upgrade, felt: "operators: logs are delayed" }
  - { apply: memcached, action: upgrade, felt: "everybody: APIs are slower for a while" }
  - { apply: redis, action: upgrade, when: offered, felt: "everybody: requests in progress may fail" }
  - { apply: valkey, action: upgrade, when: offered, felt: "everybody: requests in progress may fail" }  # replaces Redis from OpenStack 2025.2 on
  - { apply: mariadb, action: upgrade, felt: "everybody: all APIs may be unavailable for a few minutes" }
  - { apply: rabbitmq, action: upgrade, felt: "everybody: requests in progress may fail" }
  - { name: prepare-queues, run: [osism, migrate, rabbitmq3to4, prepare], when: rabbitmq-migration }
  - { apply: openvswitch, action: upgrade, felt: "customers: network traffic of servers may be interrupted for a few seconds" }
  - { apply: ovn, action: upgrade, felt: "customers: network traffic of servers may be interrupted for a few seconds" }

  # This play uses ceph-ansible, which is deprecated. If you use cephadm, replace it with your own command.
  - { apply: ceph-rolling_update, felt: "customers: volumes are slower while storage nodes restart one by one" }
  - { apply: cephclient }

  - { apply: keystone, action: upgrade, felt: "everybody: signing in fails for a few seconds" }
  - { apply: placement, action: upgrade, felt: "customers: servers cannot be created for a few seconds" }
  - { apply: neutron, action: upgrade, felt: "customers: the network API is unavailable for a few seconds" }
  - { apply: nova, action: config, arguments: [-l, "nova-conductor[0]"], when: rabbitmq-migration }
  - { apply: nova-update-cell-mappings, when: rabbitmq-migration }
  - { apply: nova, action: upgrade, felt: "customers: the compute API is unavailable for a few seconds; servers keep running" }
  - { apply: horizon, action: upgrade, felt: "customers: the dashboard is unavailable for a few seconds" }
  - { apply: skyline, action: upgrade, when: offered, felt: "customers: the dashboard is unavailable for a few seconds" }
  - { apply: glance, action: upgrade, felt: "customers: the image API is unavailable for a few seconds" }
  - { apply: cinder, action: upgrade, felt: "customers: the volume API is unavailable for a few seconds" }
  - { apply: barbican, action: upgrade, felt: "customers: the key manager API is unavailable for a few seconds" }
  - { apply: designate, action: upgrade, felt: "customers: the DNS API is unavailable for a few seconds" }
  - { apply: ceilometer, action: upgrade }
  - { apply: aodh, action: upgrade, felt: "customers: the alarm API is unavailable for a few seconds" }
  - { apply: octavia, action: bootstrap }
  - { apply: octavia, action: upgrade, felt: "customers: the load balancer API is unavailable for a few seconds" }
  - { apply: gnocchi, action: upgrade, when: offered, felt: "customers: the metrics API is unavailable for a few seconds" }
  - { apply: manila, action: upgrade, felt: "customers: the share API is unavailable for a few seconds" }

  # Deletes the old queues of the services above only, because other services may still be using their old queues.
  - { name: aodh-queues, run: [osism, migrate, rabbitmq3to4, delete, aodh], when: rabbitmq-migration }
  - { name: barbican-queues, run: [osism, migrate, rabbitmq3to4, delete, barbican], when: rabbitmq-migration }
  - { name: ceilometer-queues, run: [osism, migrate, rabbitmq3to4, delete, ceilometer], when: rabbitmq-migration }
  - { name: cinder-queues, run: [osism, migrate, rabbitmq3to4, delete, cinder], when: rabbitmq-migration }
  - { name: designate-queues, run: [osism, migrate, rabbitmq3to4, delete, designate], when: rabbitmq-migration }
  - { name: manila-queues, run: [osism, migrate, rabbitmq3to4, delete, manila], when: rabbitmq-migration }
  - { name: neutron-queues, run: [osism, migrate, rabbitmq3to4, delete, neutron], when: rabbitmq-migration }
  - { name: nova-queues, run: [osism, migrate, rabbitmq3to4, delete, nova], when: rabbitmq-migration }
  - { name: octavia-queues, run: [osism, migrate, rabbitmq3to4, delete, octavia], when: rabbitmq-migration }

  - { apply: prometheus, action: upgrade, felt: "operators: monitoring data has a gap" }
  - { apply: grafana, action: upgrade, felt: "operators: dashboards are unavailable for a few seconds" }
