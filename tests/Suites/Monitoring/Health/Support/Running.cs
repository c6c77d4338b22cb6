using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Ccr.Ccrctl;
using Ccr.Demo;

namespace Ccr.Health.Tests;

/// <summary>A node or an application, and the ways in which an operator reaches it.</summary>
internal sealed class Running(ServiceProcess process, string log)
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = 3 * Limit };

    public ServiceProcess Process => process;

    public string Data { get; set; } = "";

    public string Url { get; set; } = "";

    public string Output => File.ReadAllText(log);

    /// <summary>Polls slowly, because each look makes several processes work.</summary>
    public static async Task WaitAsync(Func<Task<bool>> condition, Func<string> what)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(250));
        await Until.TrueAsync(async () => await condition() || !await pace.WaitForNextTickAsync(), what, Limit);
    }

    /// <summary>Returns the exit code, and the output together with the errors.</summary>
    public async Task<(int Code, string Text)> TryAsync(string[] arguments, CancellationToken interrupt = default)
    {
        StringWriter text = new();
        Terminal pipe = new(text, text, TextReader.Null, interactive: false);
        return (await CommandLine.RunAsync(["--data", Data, .. arguments], pipe, interrupt), text.ToString());
    }

    public async Task<string> CcrctlAsync(int code, params string[] arguments)
    {
        (int actual, string text) = await TryAsync(arguments);
        Assert.True(actual == code, $"ccrctl {string.Join(' ', arguments)} has the exit code {actual}: {text}");
        return text;
    }

    /// <summary>Repeats a command until its output matches.</summary>
    public async Task<Match> PrintsAsync(string pattern, params string[] arguments)
    {
        string text = "";
        await WaitAsync(
            async () => Regex.IsMatch(text = (await TryAsync(arguments)).Text, pattern) || process.HasExited,
            () => $"{pattern} in {text}");
        Assert.Matches(pattern, text);
        return Regex.Match(text, pattern);
    }

    public async Task<Match> LogsAsync(string pattern)
    {
        await WaitAsync(() => Task.FromResult(process.HasExited || Regex.IsMatch(Output, pattern)), () => pattern);
        Assert.Matches(pattern, Output);
        return Regex.Match(Output, pattern);
    }

    public async Task<string> GetAsync(string path)
    {
        try
        {
            return await Http.GetStringAsync(new Uri(Url + path));
        }
        catch (SocketException e) // HttpClient does not wrap the reset of a process that dies after the handshake
        {
            throw new HttpRequestException(e.Message, e);
        }
    }

    public async Task<HttpStatusCode> ProbeAsync(string path)
    {
        using HttpResponseMessage response = await Http.GetAsync(new Uri(Url + path));
        return response.StatusCode;
    }

    public async Task StopAsync()
    {
        TestProcess.Signal(process.Id, "TERM");
        await process.Exited.WaitAsync(Limit);
    }

    /// <summary>Also its children: the program of an ARTEMIS group would survive ccrctl.</summary>
    public void Kill()
    {
        if (!process.HasExited)
        {
            using var root = System.Diagnostics.Process.GetProcessById(process.Id);
            root.Kill(entireProcessTree: true);
        }
    }

    public Task KillAsync()
    {
        Kill();
        return process.Exited.WaitAsync(Limit);
    }
}
