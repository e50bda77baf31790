# This workflow passes actionlint, but has not run on GitHub. See docs/contributing.md.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ./dev ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {id: test, command: test}
          - {id: deep, command: test deep}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: debian:12
      # Without privileges, the tests of io_uring, power cuts and cut networks would be skipped.
      # The volume keeps the brokers' data off the container's overlay file system.
      options: --privileged --init --shm-size 2g --volume /tmp
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The linters check the changes since tests/checks/checked_commit.txt.
          persist-credentials: false
      - name: Install micromamba, with which ./dev fetches the compilers that Debian 12 lacks
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Restore the compiler cache
        id: cache
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ matrix.id }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.id }}-
      - run: ./dev ${{ matrix.command }}
      - name: Save the compiler cache, also after a failed test
        if: ${{ !cancelled() && steps.cache.outcome == 'success' && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
      # An artifact rejects some characters in file names, so the files go into an archive.
      - name: Pack the output of failed tests
        if: failure()
        run: tar --ignore-failed-read -czf failures.tar.gz build/failures build/results
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failures-${{ matrix.id }}-${{ github.run_attempt }}
          path: failures.tar.gz
          retention-days: 14
