# SPDX-License-Identifier: Apache-2.0
#
# A tag such as v1.2.3 gives a draft release with the files of `make release` and the image, for both architectures.
# Nothing is public until a maintainer publishes the draft.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  packages:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A program that is built on the runner's own Ubuntu needs a newer glibc than RHEL 9 has.
    container: swift:6.3-bookworm
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - name: Prepare the container
        run: |
          apt-get update -q && apt-get install -qy --no-install-recommends make
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make release
      - name: Compare the tag with the program's version
        run: diff <(echo "syncline ${GITHUB_REF_NAME#v}") <(.build/release/syncline version | grep '^syncline ')
      # The next step would leave out the files of a hidden folder.
      - run: mv .build-package/release release
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ runner.arch }}
          path: release
          if-no-files-found: error

  image:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build, try and save the image
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build --file deploy/docker/Dockerfile --tag "syncline:$version" .
          docker run --rm "syncline:$version" version
          mkdir release && cd release
          docker save "syncline:$version" | gzip -n >"syncline-$version-image-$(uname -m).tar.gz"
          sha256sum syncline* >SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ runner.arch }}
          path: release
          if-no-files-found: error

  # This is the only job that may write, and it runs no code of the repository.
  draft:
    needs: [packages, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          path: parts
      # Both architectures bring the chart and the client's wheel, so the check also shows that their copies are equal.
      - name: Merge the files and their checksums
        run: |
          mkdir release && cd release
          for part in ../parts/*; do cp "$part"/syncline* .; done
          sort --unique ../parts/*/SHA256SUMS | sort --key 2 >SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" release/* --draft --verify-tag \
            --title "Syncline ${GITHUB_REF_NAME#v}" --notes "Read CHANGELOG.md before you upgrade a cluster."
