# Makes the files and the images of a release for a tag, and keeps them as artifacts of the run.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  files:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        debian: [12, 13]
    runs-on: ${{ matrix.runner }}
    container: debian:${{ matrix.debian }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
      - run: test "$GITHUB_REF_NAME" = "v$(tools/dev/version)"
      - run: tools/release
      - uses: actions/upload-artifact@v6
        with:
          name: debian${{ matrix.debian }}-${{ runner.arch }}
          path: build/dist
  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
      - run: |
          registry=$(cmake/package/owner REGISTRY)
          image=${registry:+$registry/}carillon:$(tools/dev/version)
          docker build --tag "$image" .
          docker run --rm "$image" carillond --version
          docker save --output image.tar "$image"
      - uses: actions/upload-artifact@v6
        with:
          name: image-${{ runner.arch }}
          path: image.tar
