tests:
  - name: reads the kernel of no more hypervisors than the limit allows
    options: { limit: 2 }
    expect: { headline: Kernels of 2 of the 4 *, effects: [] }
