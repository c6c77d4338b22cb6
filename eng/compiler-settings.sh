# shellcheck shell=sh
# Sourced before a build. The compiler lives for minutes and allocates a lot, so its runtime should optimize and collect
# less often than it does by default. The numbers are hexadecimal. The output of the build does not depend on them.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=200 DOTNET_EnableWriteXorExecute=0
export DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=10000000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
