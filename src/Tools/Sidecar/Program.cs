using Ccr.Services.Hosting;
using Ccr.Sidecar;

return args is ["run", .. string[] rest]
    ? await RunCommand.ExecuteAsync(rest)
    : await ServiceProgram.ReportAsync(SidecarHost.Name, () => SidecarHost.RunAsync(args));
