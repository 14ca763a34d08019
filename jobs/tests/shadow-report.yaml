tests:
  - name: compares a recorded night with the cloud, and changes nothing
    tables:
      shadow:
        "2026-11-22":
          run: reboot-hypervisors~20261122T220000Z
          at: "2026-11-22T22:00:00Z"
          order: [{ hypervisor: hv01, why: a new kernel is installed, seconds: 300 }]
          later: []
          waits: []
          held: []
          boots: {}
    expect: { effects: [] }
