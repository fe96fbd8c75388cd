# syntax=docker/dockerfile:1
# Builds the image of each service of `{{name}}`:
{{commands}}

# This stage builds all services, and is cached for the remaining images.
FROM rust:1.100-trixie AS build
WORKDIR {{folder}}
COPY . /build
# Cargo compares modification times, which COPY preserves. Without `touch`, it could reuse the build of another checkout.
RUN --mount=type=cache,sharing=locked,target=/usr/local/cargo/registry \
    --mount=type=cache,sharing=locked,id=topology-{{name}},target={{folder}}/target \
    find /build -path {{folder}}/target -prune -o -type f -exec touch {} + \
    && cargo build $(test -f Cargo.lock && echo --locked) --release --workspace --bins \
    && mkdir /services \
    && find target/release -maxdepth 1 -type f -executable -exec cp {} /services/ \;

FROM debian:trixie-slim
# CA certificates and the OpenSSL library.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates openssl \
    && rm -rf /var/lib/apt/lists/*
ARG SERVICE
COPY --from=build /services/${SERVICE} /usr/local/bin/service
# The state directory of stateful processors. A volume mounted here is writable.
RUN install --directory --owner 10001 --group 10001 /var/lib/topology
USER 10001:10001
# The service serves `/health`, `/ready` and `/metrics` on this port.
ENV TOPOLOGY_HTTP_LISTEN=0.0.0.0:8080
EXPOSE 8080
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${TOPOLOGY_HTTP_LISTEN##*:} && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.. 200' <&3"]
ENTRYPOINT ["/usr/local/bin/service"]
