tests:
  - name: does not delete logs on hosts that are tagged keep-logs
    hosts: { web01: { groups: [web] }, db01: { groups: [db], tags: [keep-logs] } }
    commands: [{ command: "* script clean 30", stdout: deleted 12 }]
    expect:
      effects: ["web01: sudo -n script clean 30"]
      mails: [{ text: "*web01*12*" }]
