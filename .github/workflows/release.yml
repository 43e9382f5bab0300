# See docs/design/releasing.md. Only the last job can write, and it runs no tests and no compiler.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # Refuses a wrong tag at once, not after the gate.
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      image: ${{ steps.name.outputs.image }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: scripts/publish --check "$GITHUB_REF_NAME"
      - id: name
        run: echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"

  gate:
    needs: tag
    uses: ./.github/workflows/ci.yml

  # A fresh machine without caches, so that nothing that the tests left behind as root gets into the release.
  build:
    needs: tag
    runs-on: ubuntu-24.04
    # The MinIO image takes its tools from the APT sources of this system, which must be Debian.
    container: golang:1.27.5-bookworm
    timeout-minutes: 60
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE" # the container runs as another user
      - run: PACKAGE_VERSION="$GITHUB_REF_NAME" make release
        env:
          IMAGE_REPOSITORY: ${{ needs.tag.outputs.image }}
      - id: upload
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: release-${{ github.run_attempt }}
          path: bin/release
          if-no-files-found: error
          compression-level: 0
          retention-days: 30

  publish:
    needs: [tag, gate, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    # Two versions must not move "latest" at the same time.
    concurrency: publish
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # By ID, because the gate's job could also upload an artifact of that name.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          artifact-ids: ${{ needs.build.outputs.artifact }}
          path: bin/release
      - name: Publish
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin "${IMAGE%%/*}" <<<"$GITHUB_TOKEN"
          scripts/publish --api "$GITHUB_API_URL" --repository "$GITHUB_REPOSITORY" --image "$IMAGE" "$GITHUB_REF_NAME" bin/release
        env:
          GITHUB_TOKEN: ${{ github.token }}
          IMAGE: ${{ needs.tag.outputs.image }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry-auth.json
