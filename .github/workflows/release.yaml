# Builds a tag's packages, chart and images, and attaches them to a draft release, which a person publishes.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version counts the commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - name: Compare the tag with the version
        run: |
          version=$(.ci/version.sh)
          if [ "$GITHUB_REF_NAME" != "v${version%%+*}" ]; then
            echo "the tag is $GITHUB_REF_NAME, but cli/daemon/version.go names ${version%%+*}" >&2
            exit 1
          fi
      - name: Build the packages and the chart
        run: make dist
      - name: Build the images
        run: |
          for arch in amd64 arm64; do
            make image ARCH="$arch" IMAGE_FILE="bin/dist/zero-image_$arch.tar"
          done
          cd bin/dist
          sha256sum zero-image_*.tar >>SHA256SUMS
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" bin/dist/* --draft --verify-tag --notes "See CHANGELOG.md."
