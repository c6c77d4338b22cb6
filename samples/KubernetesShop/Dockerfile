# In the root of the repository: docker build -f samples/KubernetesShop/Dockerfile -t localhost/ccr-shop:dev .
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /source
COPY . .
# Precompiled code lets a pod with little CPU start much sooner.
RUN dotnet publish samples/KubernetesShop --output /app --use-current-runtime --no-self-contained \
    -p:PublishReadyToRun=true

FROM mcr.microsoft.com/dotnet/aspnet:11.0-noble-chiseled
WORKDIR /app
COPY --from=build /app .
USER 1654
ENTRYPOINT ["dotnet", "KubernetesShop.dll"]
