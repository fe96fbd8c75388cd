# syntax=docker/dockerfile:1
# Builds the image of each Python service of `{{name}}`:
{{commands}}

FROM python:3.11-slim-trixie
ENV PYTHONUNBUFFERED=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
# This layer is shared by all services, and survives changes to their code.
COPY generated/python/requirements.txt /tmp/requirements.txt
RUN pip install --no-cache-dir --requirement /tmp/requirements.txt
ARG SERVICE
# The project is mounted, because the requirements of a service may name its other directories.
RUN --mount=type=bind,target=/project,rw \
    cd /project \
    && own="services/${SERVICE:?pass --build-arg SERVICE=NAME}/requirements.txt" \
    && if [ ! -f "$own" ]; then own=/dev/null; fi \
    && pip install --no-cache-dir ./generated/python --requirement "$own"
COPY --chown=10001:10001 services/${SERVICE} /service
WORKDIR /service
USER 10001:10001
# The service serves `/health`, `/ready` and `/metrics` on this port.
ENV TOPOLOGY_HTTP_LISTEN=0.0.0.0:8080
EXPOSE 8080
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${TOPOLOGY_HTTP_LISTEN##*:} && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.. 200' <&3"]
ENTRYPOINT ["python", "/service/main.py"]
