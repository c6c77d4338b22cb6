using Ccr.CcrManager;
using Ccr.Client;
using Ccr.LocationServer;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Files;
using Ccr.Services.Endpoints;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Node;

/// <summary>What a user sees when the node is up: what runs where, and what to type next.</summary>
internal static class Banner
{
    private static readonly TimeSpan RegistrationLimit = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the manager knows the file Server, then says that the node is up.</summary>
    public static async Task PrintAsync(IServiceProvider services, NodeOptions options, NodeLayout layout)
    {
        CcrManagerService manager = services.GetRequiredService<CcrManagerService>();
        LocationHostedService location = services.GetRequiredService<LocationHostedService>();
        FilesHostedService files = services.GetRequiredService<FilesHostedService>();
        bool registered = await IsRegisteredAsync(files).ConfigureAwait(false);
        string? osi = NodeLayout.ReadAddress(layout.OsiAddressFile);
        string other = options.Node == "osaka" ? "tokyo" : "osaka";
        (string ctl, string up) = Commands();
        string data = Path.GetRelativePath(Directory.GetCurrentDirectory(), layout.Root);
        string otherData = Path.Combine(Path.GetDirectoryName(data) ?? "", other);
        string console = services.GetService<NodeEndpoints>() is { } http ? $"  console          {http.Url}\n" : "";
        await Console.Out.WriteLineAsync($"""
            Node {options.Node} is up, epoch {manager.Identity?.Epoch}.
              CCR Manager      {manager.Address}{(osi is null || osi == manager.Address ? "" : $", {osi}")}
              Location Server  {location.Address}
              file Server      {options.Node}.files, for the files in {Printable.Of(layout.FilesDirectory)}
              for programs     {Printable.Of(layout.ManagerSocket)} (CcrClient.ConnectAsync)
            {console}{(registered ? "" : "  (the file Server is still waiting for the manager)\n")}
            In another terminal:
              {ctl} --data {ShellWord.Quoted(data)} status
              {up} --node {other} --data {ShellWord.Quoted(otherData)} --peer {options.Node}={manager.Address}
            Ctrl-C stops this node.
            """).ConfigureAwait(false);
    }

    /// <summary>In a checkout ./ccr has dotnet run the programs; installed ones have their own names.</summary>
    internal static (string Ctl, string Up) Commands() =>
        Environment.GetEnvironmentVariable("CCR_INVOKED_AS") is { Length: > 0 } ccr ? ($"{ccr} ctl", $"{ccr} up")
        : Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet" ? ("./ccr ctl", "./ccr up")
        : ("ccrctl", "ccr-node");

    private static async Task<bool> IsRegisteredAsync(FilesHostedService files)
    {
        try
        {
            await files.Registered.WaitAsync(RegistrationLimit).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }
}
