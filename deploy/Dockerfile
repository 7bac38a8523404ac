# From the repository root: docker build -f deploy/Dockerfile -t surehook .
FROM --platform=$BUILDPLATFORM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS
ARG TARGETARCH
# Both are optional. VERSION replaces the source's version. The build context has no .git to read COMMIT from.
ARG VERSION
ARG COMMIT
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
      -ldflags "-s -w -X github.com/surehook/surehook/internal/cli.Version=$VERSION -X github.com/surehook/surehook/internal/buildinfo.commit=$COMMIT" \
      -o /out/surehook ./cmd/surehook \
    && mkdir -p /out/state/surehook && chmod 700 /out/state/surehook

# CA certificates, time zones and user 65532; no shell.
FROM gcr.io/distroless/static-debian13:nonroot
COPY --from=build /out/surehook /usr/bin/surehook
COPY --from=build /src/LICENSE /usr/share/doc/surehook/LICENSE
# A new named volume inherits the owner of /var/lib/surehook.
COPY --from=build --chown=65532:65532 /out/state/ /var/lib/
# Variables instead of flags, so that healthcheck and backup see them too.
ENV SUREHOOK_LISTEN=:8080
ENV SUREHOOK_DATA=/var/lib/surehook
USER 65532:65532
VOLUME /var/lib/surehook
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=10s --start-period=90s CMD ["/usr/bin/surehook", "healthcheck"]
ENTRYPOINT ["/usr/bin/surehook"]
CMD ["serve"]
