tests:
  - name: restarts every member of a cluster, and restarts the leader last
    options:
      clusters: { etcd: { kind: etcd, units: [etcd], members: ["11", "12", "13"] } }
    commands:
      - { command: "* root *etcd 1", effect: idempotent }
      - command: "*told=*"
        after: "$host: * root *etcd 1"
        effect: read
        stdout: |
          names=$host
          kind=0
          kind:"MemberID" : $host
          kind:"Leader" : 11
          unit=etcd active 2
          told=
      - command: "*told=*"
        effect: read
        stdout: |
          names=$host
          kind=0
          kind:"MemberID" : $host
          kind:"Leader" : 11
          unit=etcd active 1
          updated=
          told=
      - {
          command: "*boot_id*",
          effect: read,
          stdout: "names=$host\nrunning=6.1.0-18\nnext=6.1.0-18\nboot=1\n",
        }
    expect:
      inOrder: ["12: *etcd 1", "13: *etcd 1", "11: *etcd 1"]
