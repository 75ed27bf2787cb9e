# README's two commands, in a bare Debian 12, on Ubuntu 24.04, and in Fedora.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      image: debian:12
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: tools/quickstart --for 5
      - run: tools/test
  # As a user with sudo, without a container. This job has never run.
  ubuntu:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: tools/quickstart --for 5
      - run: tools/test
  # Without apt, so with conda-forge. This job has never run.
  fedora:
    runs-on: ubuntu-24.04
    container:
      image: fedora:latest
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: dnf install -y findutils gawk micromamba util-linux
      - run: tools/quickstart --for 5
      # With CI=true, the tests that lack uap-core would count as failures.
      - run: CI=false tools/test
