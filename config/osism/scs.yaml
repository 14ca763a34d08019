# The commands that upgrade an OSISM cloud, in the order taught by the operator training of the Sovereign Cloud Stack.
# To change them, copy this file and set osism.sequence in the configuration to the path of your copy.
# Add any other services that you run, such as Ceph or Manila. See testbed.yaml for examples.
#
# `before` lists reminders for the dry run, and `pullFirst` pulls all images first. Each of the `commands` has these keys:
#
#   apply, action,  The role to apply, or your own play with `environment: custom`. Collections, reboots and plays
#   environment     that destroy data are rejected.
#   arguments       Arguments for Ansible, which OSISM passes through a shell.
#   run, name       Instead of `apply`, a program with its arguments, and a name for it.
#   operatorUser    Runs the command as the owner of /opt/configuration.
#   when            `offered` if the manager has the role, `deployed` for the nodes that run the service, `traefik` or
#                   `netbox` if that service is enabled, or `rabbitmq-migration`.
#   felt            Who may notice the command, and how. Customers get this text, unless it starts with `operators`.

before:
  - read the OSISM release notes, and rehearse the upgrade on a test cloud
  - set manager_version in environments/manager/configuration.yml, run `make sync`, then commit and push
  - make sure that the manager has python3-venv and can reach PyPI and GitHub, from which run.sh installs Ansible
  - remove tags from environments/kolla/images.yml that you set for fixes which the new release includes

pullFirst: true

commands:
  # Updates the repository on the manager, upgrades the manager to manager_version, and waits for its workers to respond.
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
  # Docker cannot be restarted from within a container.
  - name: docker
    operatorUser: true
    run: [env, SEED_CONTAINER=false, sh, -ec, *run-sh, docker]
    felt: "operators: containers on the manager may restart"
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
  - { name: inventory, run: [osism, reconciler, sync] }
  - { apply: facts }
  - { apply: traefik, when: traefik, felt: "operators: the web interfaces behind Traefik are unavailable for a few seconds" }
  - { apply: netbox, when: netbox, felt: "operators: NetBox is unavailable for a few minutes" }

  - { apply: common, action: upgrade }
  - { apply: loadbalancer, action: upgrade, felt: "everybody: all APIs are unavailable for a few seconds" }
  - { apply: opensearch, action: upgrade, felt: "operators: logs are delayed" }
  - { apply: openvswitch, action: upgrade, felt: "customers: network traffic of servers may be interrupted for a few seconds" }
  - { apply: ovn, action: upgrade, felt: "customers: network traffic of servers may be interrupted for a few seconds" }
  - { apply: memcached, action: upgrade, felt: "everybody: APIs are slower for a while" }
  - { apply: redis, action: upgrade, when: offered, felt: "everybody: requests in progress may fail" }
  - { apply: valkey, action: upgrade, when: offered, felt: "everybody: requests in progress may fail" }  # replaces Redis from OpenStack 2025.2 on
  - { apply: mariadb, action: upgrade, felt: "everybody: all APIs may be unavailable for a few minutes" }
  - { apply: rabbitmq, action: upgrade, felt: "everybody: requests in progress may fail" }
  - { name: prepare-queues, run: [osism, migrate, rabbitmq3to4, prepare], when: rabbitmq-migration }

  - { apply: keystone, action: upgrade, felt: "everybody: signing in fails for a few seconds" }
  - { apply: horizon, action: upgrade, felt: "customers: the dashboard is unavailable for a few seconds" }
  - { apply: placement, action: upgrade, felt: "customers: servers cannot be created for a few seconds" }
  - { apply: glance, action: upgrade, felt: "customers: the image API is unavailable for a few seconds" }
  - { apply: neutron, action: upgrade, felt: "customers: the network API is unavailable for a few seconds" }
  - { apply: nova, action: config, arguments: [-l, "nova-conductor[0]"], when: rabbitmq-migration }
  - { apply: nova-update-cell-mappings, when: rabbitmq-migration }
  - { apply: nova, action: upgrade, felt: "customers: the compute API is unavailable for a few seconds; servers keep running" }
  - { apply: cinder, action: upgrade, felt: "customers: the volume API is unavailable for a few seconds" }
  - { apply: designate, action: upgrade, felt: "customers: the DNS API is unavailable for a few seconds" }
  - { apply: octavia, action: upgrade, felt: "customers: the load balancer API is unavailable for a few seconds" }
  - { apply: skyline, action: upgrade, when: offered, felt: "customers: the dashboard is unavailable for a few seconds" }
  - { apply: barbican, action: upgrade, felt: "customers: the key manager API is unavailable for a few seconds" }
  - { apply: heat, action: upgrade, when: offered, felt: "customers: the orchestration API is unavailable for a few seconds" }
  - { apply: magnum, action: upgrade, when: offered, felt: "customers: the cluster API is unavailable for a few seconds" }

  # Deletes the old queues of the services above only, because other services may still be using their old queues.
  - { name: barbican-queues, run: [osism, migrate, rabbitmq3to4, delete, barbican], when: rabbitmq-migration }
  - { name: cinder-queues, run: [osism, migrate, rabbitmq3to4, delete, cinder], when: rabbitmq-migration }
  - { name: designate-queues, run: [osism, migrate, rabbitmq3to4, delete, designate], when: rabbitmq-migration }
  - { name: magnum-queues, run: [osism, migrate, rabbitmq3to4, delete, magnum], when: rabbitmq-migration }
  - { name: neutron-queues, run: [osism, migrate, rabbitmq3to4, delete, neutron], when: rabbitmq-migration }
  - { name: nova-queues, run: [osism, migrate, rabbitmq3to4, delete, nova], when: rabbitmq-migration }
  - { name: octavia-queues, run: [osism, migrate, rabbitmq3to4, delete, octavia], when: rabbitmq-migration }

  - { apply: prometheus, action: upgrade, felt: "operators: monitoring data has a gap" }
  - { apply: grafana, action: upgrade, felt: "operators: dashboards are unavailable for a few seconds" }
  - { apply: openstackclient }

  # These plays would also install their service, so they run only on the nodes that already have it.
  - { apply: phpmyadmin, when: deployed }
  - { apply: cgit, when: deployed }
  - { apply: homer, when: deployed }
  - { apply: netdata, when: deployed }
  - { apply: k3s-upgrade, when: deployed, felt: "operators: the nodes of the internal Kubernetes cluster restart k3s one by one" }
  - { apply: clusterapi, when: deployed }

  - { apply: cleanup-docker-images }
