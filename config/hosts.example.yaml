# An inventory for the example jobs. Add it to nightshift.yaml: inventories: { site: { file: hosts.yaml } }
# Every key of a host is optional; `user`, `port` and `jump` default to those under `ssh`.
hosts:
  web01.example.org: { groups: [web], tags: [prod] }
  web02.example.org: { groups: [web], tags: [prod] }
  web03.example.org: { groups: [web], tags: [prod, maintenance] }
  db01:
    address: 192.0.2.21
    user: ops
    port: 2222
    jump: bastion.example.org
    groups: [db]
    vars: { volume: data/postgres }
