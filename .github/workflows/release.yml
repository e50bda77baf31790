# This workflow passes actionlint, but has not run on GitHub. docs/contributing.md lists the
# variable and the secrets that it needs.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container: debian:12
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Install micromamba, with which ./dev fetches the compilers that Debian 12 lacks
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Build the packages, images and chart
        run: |
          version=${GITHUB_REF_NAME#v}
          if ! grep -qF "project(lance VERSION $version " CMakeLists.txt || ! grep -qF "## [$version]" CHANGELOG.md; then
            echo "::error::This commit is not release $version. Delete the tag, and run ./dev release $version"
            exit 1
          fi
          ./dev release "$version"
      # A GitHub release has no folders, and no "~" in file names. The checksums must use its names.
      - name: Collect the files
        run: |
          mkdir build/assets
          cd build/assets
          while read -r _ path; do
            ln "../packages/$path" "$(basename "$path" | tr '~' .)"
          done <../packages/SHA256SUMS
          sha256sum -- *lance* >SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: assets
          path: build/assets
          if-no-files-found: error
          overwrite: true

  packages:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: assets
      - name: Publish the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          version=${GITHUB_REF_NAME#v}
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "LANCE $version" \
            --notes-file "lance-$version.md" ./*

  registry:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: assets
      # skopeo and Helm also read Docker's credentials.
      - name: Log in
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          : "${REGISTRY:?set this repository variable to HOST/NAMESPACE}"
          : "${REGISTRY_USER:?set this repository secret}" "${REGISTRY_PASSWORD:?set this repository secret}"
          docker login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
      - name: Publish the image and the chart
        run: |
          version=${GITHUB_REF_NAME#v}
          image=$REGISTRY/lance:$version
          for machine in x86_64 aarch64; do
            skopeo copy "oci-archive:lance-$version-$machine.oci.tar" "docker://$image-$machine"
          done
          docker buildx imagetools create --tag "$image" "$image-x86_64" "$image-aarch64"
          helm push "lance-$version.tgz" "oci://$REGISTRY/charts"
