tests:
  - name: asks no more hypervisors than the limit
    options: { limit: 2 }
    expect: { headline: Kernels of 2 of the 4 *, effects: [] }
