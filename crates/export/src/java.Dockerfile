# syntax=docker/dockerfile:1
# Builds the image of each Java service of `{{name}}`:
{{commands}}
# For a private Maven repository, add `--secret id=maven,src=$HOME/.m2/settings.xml`.

FROM maven:3.10-eclipse-temurin-25 AS build
WORKDIR /build
COPY . /build
# This step builds all services, and is cached for the remaining images.
RUN --mount=type=cache,sharing=locked,target=/var/cache/maven --mount=type=secret,id=maven \
    settings=$([ ! -f /run/secrets/maven ] || echo --settings=/run/secrets/maven) \
    && mvn $settings --batch-mode --quiet --file generated/java/reactor/pom.xml -Dmaven.test.skip=true package -Dmaven.repo.local=/var/cache/maven
ARG SERVICE
RUN cd "services/${SERVICE:?pass --build-arg SERVICE=NAME}/target" \
    && mkdir -p lib /service \
    && cp -r service.jar lib /service/

FROM eclipse-temurin:25-jre
COPY --from=build /service /service
WORKDIR /service
USER 10001:10001
# The service serves `/health`, `/ready` and `/metrics` on this port.
ENV TOPOLOGY_HTTP_LISTEN=0.0.0.0:8080
EXPOSE 8080
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${TOPOLOGY_HTTP_LISTEN##*:} && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.. 200' <&3"]
# By default, the heap would get only a quarter of the container's memory. Pass other options in JDK_JAVA_OPTIONS.
ENTRYPOINT ["java", "-XX:MaxRAMPercentage=50", "-jar", "/service/service.jar"]
