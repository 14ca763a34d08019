# What an update of each component of AI Factory costs in downtime, in which order the components are updated, and with
# which commands. Update plans are made from this file, and update-ai-factory carries them out: of `verify`, it makes each
# check itself that is a command, or a command with what it has to list ("kubectl get nodes: each is Ready"); all others are
# for people, as is what stands under `before` and `after`, and what is done node by node.
#
# Classes, from the one that nobody notices on: none, management-plane-only, depends (a person has to look),
# maintenance-window (tenants are told before), full-node (one node's capacity is gone meanwhile).
#
# From the product's own documentation: classes, commands, gates, checks, minutes where they are given.
# Not documented there, and inferred here: the order between components (what is cheap or fenced first, the nodes'
# operating system last, one node at a time). If your minor releases bring a new OpenStack, add `minor` to its `changesWith`.
# `minutes` are left out where nobody has said how long it takes: the plan says so then.
product: AI Factory
source: "AI Factory documentation, service operator runbooks: SOFTWARE_UPDATES and updates/{CONFIGURATION,OPENSTACK,MANAGEMENT_CLUSTER,PAAS,NODES}, as of 21 Aug 2026"

components:
  # Changes of the inventory alone. What it costs depends on which setting changes, so no plan can say it by itself.
  - id: inventory-config
    name: Configuration (inventory)
    order: 1
    downtime: depends
    impacts:
      - change: a major OpenStack setting (a service or a node is enabled)
        affects: all OpenStack services
        minutes: [20, 40]
        apply: [platform-setup.sh, --tags, openstack]
      - change: a minor OpenStack setting (virtual address, TLS certificate)
        affects: the OpenStack services that use it
        minutes: [5, 10]
        apply: [platform-setup.sh, --reconfigure]
      - change: variables of the management cluster, of observability or of remote metrics
        affects: management cluster, iaas-console, observability, the scraper of remote metrics
        minutes: [10, 20]
        apply: [platform-setup.sh, --update]
      - change: new defaults, images of glance
        affects: glance, nova, neutron; ironic, magnum and designate where they are enabled
        minutes: [1, 40]
        apply: [platform-setup.sh, --tags, provision]
    verify: [platform-setup.sh --check, openstack service list, openstack endpoint list]
    rollback: put the previous inventory.yml back and apply the same option again

  - id: openstack
    name: OpenStack
    changesWith: [major]
    order: 2
    downtime: maintenance-window
    minutes: [60, 120]
    affected: [OpenStack API]
    tell:
      - { who: tenants, why: "services restart, and the API is away for a short time" }
    before:
      - have a snapshot or backup of the controllers and their databases (how is the site's own matter)
    steps:
      - [platform-setup.sh, --bootstrap, --tags, docker-registry]
      - [platform-setup.sh, --upgrade]
    verify: [platform-setup.sh --check, openstack endpoint list, openstack service list]
    rollback: "none in place: run `platform-setup.sh --upgrade -vvv` again, else restore the snapshot and call support"

  - id: management-cluster
    name: Management cluster
    order: 3
    downtime: management-plane-only
    affected: [iaas-console, observability]
    unaffected: [OpenStack API, tenants' workloads]
    tell:
      - { who: operators, why: "iaas-console and observability are away for a short time" }
    steps:
      - [platform-setup.sh, --tags, management]
    verify:
      - "kubectl get nodes: each is Ready"
      - "kubectl get pods -A: each is Running or Completed"
    after:
      - hand assets/kubeconfig out to operators again if it changed

  - id: paas
    name: PaaS (iaas-console, observability)
    changesWith: [patch, minor, major]
    order: 4
    downtime: none
    before:
      - have the bundle downloaded, verified and unpacked on the bastion
      - have the kubeconfig in the assets folder
    steps:
      - [platform-setup.sh, --tags, management-provision]
    verify:
      - "kubectl get pods -A: each is Running or Completed"
      - kubectl get pods -n iaas-console
      - kubectl get pods -n phoenix-observability
    rollback: run the step again from the folder of the previous bundle, else helm rollback <release> <revision> -n <namespace>
    note: pods restart one after the other

  - id: guest-images
    name: Guest images
    changesWith: [patch, minor, major]
    order: 5
    downtime: none
    unaffected: [instances that exist]
    steps:
      - [platform-setup.sh, --tags, provision]
    verify: [openstack image list --public --status active, the new images are in that list]

  # Only where a release names it: point releases, kernel security patches.
  - id: node-os
    name: Node OS
    order: 6
    downtime: full-node
    nodesAtOnce: 1
    affected: [capacity of the node]
    tell:
      - { who: tenants, why: "instances are moved off each node" }
    before:
      - openstack compute service set --disable --reason Re-provisioning {node}
      - live-migrate every instance off {node}
    # Credentials of the BMC are never written into a plan; ipmitool reads the password from a file (-f).
    steps:
      - [platform-setup.sh, --bootstrap]
      - [ipmitool, -I, lanplus, -L, OPERATOR, -H, "{node.ipmi}", -U, "{ipmi.user}", -f, "{ipmi.passwordFile}", chassis, bootdev, pxe, options=efiboot]
      - [ipmitool, -I, lanplus, -L, OPERATOR, -H, "{node.ipmi}", -U, "{ipmi.user}", -f, "{ipmi.passwordFile}", chassis, bootparam, get, "5"]
      - [ipmitool, -I, lanplus, -L, OPERATOR, -H, "{node.ipmi}", -U, "{ipmi.user}", -f, "{ipmi.passwordFile}", power, cycle]
    gates:
      - 0 instances are left on {node} before anything is done to it (compute nodes)
      - "bootparam get 5 says EFI and not 'BIOS PC Compatible (legacy) boot' before the power cycle"
    verify:
      - /etc/os-release and uname -r are those of the release notes
    after:
      - openstack compute service set --enable {node}
      - move instances back if that is wanted
    rollback: put the previous inventory.yml back, platform-setup.sh --bootstrap, power cycle again
