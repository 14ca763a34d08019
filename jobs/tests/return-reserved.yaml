tests:
  - name: enables the hypervisors that a defragmentation kept empty
    cloud: { hypervisors: 7, servers: 6 }
    before: [{ job: defragment-hypervisors }]
    options: { run: defragment-hypervisors~before-1, until: "2026-11-24T10:10:00Z" }
    expect:
      inOrder: ["cloud: uncordon *"]
