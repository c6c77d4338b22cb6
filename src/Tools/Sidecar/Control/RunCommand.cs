using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Os;
using Ccr.Protocol;

namespace Ccr.Sidecar;

/// <summary>"ccr-sidecar run" runs a command in a transaction. Its exit codes are those of ccrctl.</summary>
internal static class RunCommand
{
    public const string Usage =
        "ccr-sidecar run [--socket PATH] [--timeout-ms N] [--isolation LEVEL] [--retries N] -- COMMAND...";

    private const int Committed = 0, RolledBack = 1, WrongUsage = 2, Unreachable = 3, Unknown = 4;

    private const string Help = $"""
        {Usage}

        Runs the command in a transaction of the sidecar at PATH, by default $CCR_SOCKET or ccr.sock. The command gets
        PGHOST, PGPORT, PGUSER, PGOPTIONS, CCR_TOKEN and CCR_CALLS. Its exit code 0 commits. After a conflict it runs
        again. The transaction continues the trace in $TRACEPARENT.

        Exit codes: 0 committed; 1 rolled back; 2 the command line is wrong; 3 no sidecar; 4 the outcome is unknown.
        """;

    public static async Task<int> ExecuteAsync(string[] args)
    {
        Option<string?> socket = new("--socket"), isolation = new("--isolation");
        Option<int?> timeoutMs = new("--timeout-ms"), retries = new("--retries");
        string[] own = [.. args.TakeWhile(word => word != "--")], command = [.. args.Skip(own.Length + 1)];
        if (own is ["--help" or "-h"])
        {
            Console.WriteLine(Help);
            return Committed;
        }

        ParseResult parsed = new Command("run") { socket, isolation, timeoutMs, retries }.Parse(own);
        if (command is [] or ["", ..] || parsed.Errors.Count > 0)
        {
            string problem = command is [] or ["", ..] ? "Give a command after --." : parsed.Errors[0].Message;
            return End(WrongUsage, $"{problem} Usage: {Usage}");
        }

        string begin = new JsonObject
        {
            ["version"] = BeginLine.Version,
            ["timeoutMs"] = parsed.GetValue(timeoutMs),
            ["isolation"] = parsed.GetValue(isolation),
            ["retries"] = parsed.GetValue(retries),
            ["traceparent"] = Environment.GetEnvironmentVariable("TRACEPARENT"),
        }.ToJsonString();
        string path = parsed.GetValue(socket) ?? SidecarOptions.DefaultControl;
        using Socket control = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            BeginLine.Parse(begin);
            await control.ConnectAsync(new UnixDomainSocketEndPoint(path));
        }
        catch (FormatException e)
        {
            return End(WrongUsage, e.Message);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AccessDenied)
        {
            return End(Unreachable, $"This user may not connect to '{path}'. Add it to the sidecar's group.");
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            string cause = !Path.Exists(path) ? "no such file" : e.Message;
            return End(Unreachable, $"No sidecar answers at '{path}' ({cause}). Start it, or set CCR_SOCKET.");
        }

        await using NetworkStream stream = new(control);
        return await ConverseAsync(stream, begin, command);
    }

    private static async Task<int> ConverseAsync(NetworkStream stream, string begin, string[] command)
    {
        using StreamReader replies = new(stream);
        InputPosition input = new();
        (int code, bool hasAskedToCommit, string? id) = (0, false, null);
        try
        {
            await SendAsync(stream, begin);
            while (await replies.ReadLineAsync() is { } line)
            {
                ControlReply reply = ControlReply.Parse(line);
                hasAskedToCommit = false;
                string failure = code == 0 ? "" : $" The command exited with {code}.";
                switch (reply.State)
                {
                    case ControlReply.Committed:
                        return Committed;
                    case ControlReply.Failed:
                        return End(RolledBack, $"Rolled back.{failure} {reply.Error}");
                    case not ControlReply.Open:
                        return End(Unknown, $"The outcome of {reply.Id} is unknown. {reply.Error}");
                }

                // Without its input, psql would succeed at doing nothing, and that would be reported as committed.
                if (id is not null && !input.TryRewind())
                {
                    return End(RolledBack, $"Rolled back after a conflict or a passing failure.{failure} It cannot run "
                        + "again, because its input is a pipe. Redirect the input from a file, or from /dev/null.");
                }

                (id, code) = (reply.Id ?? "", await RunAsync(command, reply));
                hasAskedToCommit = code == 0;
                await SendAsync(stream, hasAskedToCommit ? "commit" : "rollback");
            }
        }
        catch (Win32Exception e)
        {
            string cause = new Win32Exception(e.NativeErrorCode).Message;
            return End(WrongUsage, $"'{command[0]}' cannot be started: {cause}");
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            // The sidecar has gone, as at the end of its lines.
        }

        return hasAskedToCommit
            ? End(Unknown, $"The outcome of {id} is unknown, because the sidecar has gone.")
            : End(id is null ? Unreachable : RolledBack, "The sidecar has gone. Nothing was committed.");
    }

    /// <summary>The sidecar's last line may still be readable after a write has failed.</summary>
    private static async Task SendAsync(NetworkStream stream, string line) =>
        await stream.WriteAsync(Encoding.UTF8.GetBytes(line + "\n")).AsTask()
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static async Task<int> RunAsync(string[] command, ControlReply open)
    {
        ProcessStartInfo start = new(command[0], command[1..]);
        start.Environment["PGHOST"] = "127.0.0.1";
        start.Environment["PGPORT"] = open.Port?.ToString(CultureInfo.InvariantCulture);
        start.Environment["PGUSER"] = start.Environment["CCR_TOKEN"] = open.Token;
        start.Environment["PGSSLMODE"] = start.Environment["PGGSSENCMODE"] = "disable";
        start.Environment["CCR_CALLS"] = open.Calls;

        // A connection that names its own user, as with psql -U, would otherwise commit by itself.
        start.Environment["PGOPTIONS"] =
            $"{Environment.GetEnvironmentVariable("PGOPTIONS")} -c {StartupMessage.TokenSetting}={open.Token}".Trim();

        // These would lead libpq to another server.
        start.Environment.Remove("PGHOSTADDR");
        start.Environment.Remove("PGSERVICE");
        return (await Process.RunAsync(start)).ExitCode;
    }

    private static int End(int code, string text)
    {
        Console.Error.WriteLine($"{SidecarHost.Name}: {Printable.Of(text)}");
        return code;
    }
}
