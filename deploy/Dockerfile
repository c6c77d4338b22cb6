# ccr-node, ccr-sidecar and ccrctl.
# In the root of the repository: docker build -f deploy/Dockerfile -t localhost/ccr:dev .
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
# ARTEMIS has a part in C.
RUN command -v gcc || { apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev make; }
WORKDIR /source
COPY . .
RUN for project in Sidecar Ccrctl Node; do \
      dotnet publish src/Tools/$project --output /ccr --use-current-runtime --no-self-contained \
        -p:PublishReadyToRun=true || exit; \
    done && install -d -o 1654 -g 1654 /volume/data

FROM mcr.microsoft.com/dotnet/aspnet:11.0
COPY --from=build /ccr /usr/lib/ccr
COPY --from=build --chown=1654:1654 /volume /var/lib/ccr
ENV PATH=/usr/lib/ccr:$PATH
USER 1654
CMD ["ccrctl", "--help"]
