# The image of dkv and dkvctl. Build it in the root of the repository:
#
#   docker buildx build --platform linux/amd64,linux/arm64 --file tools/deploy/Dockerfile --tag dkv:0.5.0 .

# The package is the same for all architectures, so it is built once, without emulation.
FROM --platform=$BUILDPLATFORM node:24-trixie-slim AS build
WORKDIR /source
COPY . .
RUN if grep -rlE -e '^-----BEGIN [A-Z ]*PRIVATE KEY-----' . | grep .; then \
    echo 'These files have private keys, which must not enter the image: move them out of the clone' >&2; exit 1; fi
RUN npm install --no-save --no-audit --no-fund && mkdir /package && npm pack --pack-destination /package

FROM node:24-trixie-slim
# RocksDB needs libatomic.
RUN apt-get update && apt-get install --yes --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/*
# npm chooses the native modules for the architecture of this stage.
COPY --from=build /package /package
RUN npm install --global --ignore-scripts --no-audit --no-fund --cache /package/cache /package/dkv-*.tgz && rm -r /package
RUN install --directory --owner 65532 --group 65532 --mode 0700 /var/lib/dkv
USER 65532:65532
WORKDIR /var/lib/dkv
VOLUME /var/lib/dkv
EXPOSE 2380 3000 8080
ENTRYPOINT ["dkv"]
