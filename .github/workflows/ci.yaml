name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        part: [check, bench, compatibility, containers, test, system, lab, crash, promises, meetings]
    # The lab needs root and namespaces, and is made of Debian 12's OpenStack packages.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: .ci/run ${{ matrix.part }}
