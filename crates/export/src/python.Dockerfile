# syntax=docker/dockerfile:1
# Builds the image of each Python service of `{{name}}`:
{{commands}}
# For a private index, add `--secret id=pip,src=pip.conf`; for a login to it or to Git, `--secret id=netrc,src=.netrc`.

# This stage has Git and a compiler, for requirements that need them.
FROM python:{{python}}-trixie AS build
ENV UV_LINK_MODE=copy HOME=/build
WORKDIR /project
ARG SERVICE
# The project is mounted, because the requirements of a service may name its other directories.
RUN --mount=type=bind,target=/project,rw --mount=type=cache,target=/build/.cache \
    --mount=type=secret,id=pip,target=/etc/pip.conf --mount=type=secret,id=netrc,target=/build/.netrc \
    --mount=type=ssh --mount=type=secret,id=known_hosts,target=/etc/ssh/ssh_known_hosts \
    declared=$(grep -sE -m 1 '^[^#]' .python-version | grep -oE '^(c?python[-@]?)?3\.(1[1-9]|[2-9][0-9])' | grep -o '3.*'); \
    if [ "${declared:-{{python}}}" != {{python}} ]; then \
        echo 'error: .python-version has changed; run `topology export dockerfile -o .`' >&2; exit 1; \
    fi \
    && python -m venv --without-pip /opt/venv \
    && /opt/venv/bin/python -I generated/python/tools/install.py --standalone "services/${SERVICE:?pass --build-arg SERVICE=NAME}" \
    && { python -m compileall -qq /opt/venv/lib || true; }

FROM python:{{python}}-slim-trixie
ENV PYTHONUNBUFFERED=1 PATH=/opt/venv/bin:$PATH
COPY --from=build /opt/venv /opt/venv
ARG SERVICE
COPY --chown=10001:10001 services/${SERVICE} /service
WORKDIR /service
RUN --mount=type=bind,source=generated/python/tools,target=/opt/tools python -I /opt/tools/check.py
USER 10001:10001
# The service serves `/health`, `/ready` and `/metrics` on this port.
ENV TOPOLOGY_HTTP_LISTEN=0.0.0.0:8080
EXPOSE 8080
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${TOPOLOGY_HTTP_LISTEN##*:} && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.. 200' <&3"]
ENTRYPOINT ["python", "/service/main.py"]
