tests:
  - name: enables the hypervisors that a defragmentation kept empty
    cloud: { hypervisors: 7, servers: 6 }
    before: [{ job: defragment-hypervisors }]
    options: { run: defragment-hypervisors~before-1, until: "2026-11-24T10:00:00Z" }
    expect:
      inOrder: ["cloud: uncordon *"]
  - name: changes nothing before the reservation ends
    cloud: { hypervisors: 7, servers: 6 }
    before: [{ job: defragment-hypervisors }]
    options: { run: defragment-hypervisors~before-1, until: "2026-11-25T10:00:00Z" }
    expect: { effects: [] }
