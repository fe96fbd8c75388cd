# syntax=docker/dockerfile:1
# Builds the image of the console from a Linux binary of `topology`. Export this file again before each build, because it
# lists the files of the manifest. First name the directory of the binary. On Linux, use the installed one:
#   cli=$(dirname "$(realpath "$(command -v topology)")")
# On macOS, unpack the Linux archive of the same version, for the architecture of the image:
#   cli=$(mktemp -d)/bin && tar xzf topology-*-linux-*.tar.gz --strip-components 1 -C "${cli%/bin}"
# Then build:
#   docker build --file console.Dockerfile --build-context cli="$cli" --tag {{image}} {{context}}

FROM debian:trixie-slim
# CA certificates and the OpenSSL library.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates openssl \
    && rm -rf /var/lib/apt/lists/*
COPY --from=cli topology /usr/local/bin/topology
WORKDIR {{folder}}
# Only the manifest and the files that it reads enter the image; certificates and keys do not.
RUN --mount=type=bind,target=/context cd {{source}} && cp --parents --no-preserve=mode -- \
    {{files}} \
    {{folder}}
USER 10001:10001
# This fails the build if the binary cannot run in the image.
RUN topology --version
ENTRYPOINT ["/usr/local/bin/topology"]
