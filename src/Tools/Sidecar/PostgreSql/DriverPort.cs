using System.Collections.Concurrent;
using System.Data.Common;
using System.Security.Cryptography;
using Ccr.Protocol;

namespace Ccr.Sidecar;

/// <summary>The port for PostgreSQL's drivers. A connection's user name is a token.</summary>
internal sealed class DriverPort(CcrRuntime ccr, OpenAttempts attempts) : IConnectionHandler
{
    private readonly ConcurrentDictionary<long, SessionRelay> _byCancelKey = [];

    public ReadOnlyMemory<byte> Overloaded { get; } = Fatal(
        "53300", $"The sidecar has {SidecarLimits.Connections} connections, which is the limit. Close each connection "
        + "in its transaction.").Take();

    public async Task ServeAsync(Stream stream, PortConnections.Connection connection)
    {
        CancellationToken stop = connection.Stop;
        Wire program = new(stream);
        MessageBuffer? last = await ReadStartupAsync(program, stop) switch
        {
            StartupMessage.Login login => await ServeAsync(program, login, connection),
            StartupMessage.Cancel cancel => await CancelAsync(cancel.Key),
            StartupMessage.Invalid invalid => Fatal("08P01", invalid.Problem),
            _ => null,
        };
        await (last is null ? Task.CompletedTask : program.FlushAsync(last, stop));
    }

    private static MessageBuffer Fatal(string code, string text)
    {
        MessageBuffer message = new();
        message.AddReport("FATAL", code, text);
        return message;
    }

    /// <summary>Declines encryption, which the loopback does not need. Returns null if the driver has gone.</summary>
    private static async Task<StartupMessage?> ReadStartupAsync(Wire program, CancellationToken stop)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(SidecarLimits.Handshake);
        while (!program.HasEnded)
        {
            switch (StartupMessage.Read(program.Input, out int length))
            {
                case null:
                    program.BeginRead();
                    await Task.WhenAny(program.Reading!).WaitAsync(limit.Token);
                    program.Collect();
                    break;
                case StartupMessage.Encryption:
                    program.Consume(length);
                    MessageBuffer no = new();
                    no.Write("N"u8);
                    await program.FlushAsync(no, limit.Token);
                    break;
                case var message:
                    program.Consume(message is StartupMessage.Invalid ? 0 : length);
                    return message;
            }

            limit.Token.ThrowIfCancellationRequested();
        }

        return null;
    }

    private async Task<MessageBuffer?> CancelAsync(long key)
    {
        await (_byCancelKey.GetValueOrDefault(key)?.CancelAsync() ?? Task.CompletedTask);
        return null;
    }

    /// <summary>Returns the error of a connection that has got no session.</summary>
    private async Task<MessageBuffer?> ServeAsync(
        Wire program, StartupMessage.Login login, PortConnections.Connection connection)
    {
        CancellationToken stop = connection.Stop;
        if (login.MinorVersion > 0 || login.Extensions.Count > 0)
        {
            MessageBuffer offer = new();
            string declined = string.Concat(login.Extensions.Select(one => one + "\0"));
            offer.AddNumbers(Backend.NegotiateProtocolVersion, 3 << 16, login.Extensions.Count, declined);
            await program.FlushAsync(offer, stop);
        }

        if (attempts.Find(login.User) is not { } attempt)
        {
            return Fatal("28000", attempts.WhyEnded(login.User) ?? $"The user name must be a token. {Attempt.NotOpen}");
        }

        // Without a name, drivers send the user name.
        string[] names = [.. ccr.Setup.Databases.Keys];
        string asked = login.Database.Replace(login.User, "", StringComparison.Ordinal);
        asked = asked == "" && names is [string only] ? only : asked;
        if (ccr.Setup.Databases.GetValueOrDefault(asked) is not { } known)
        {
            attempt.LastError = new ArgumentException(NearestWord.Sentence(
                $"There is no database '{asked}'", asked, names,
                $"use a name in Ccr:Databases ({string.Join(", ", names)})."));
            return Fatal("3D000", attempt.LastError.Message);
        }

        SessionRelay? relay = null;
        using MemoryBudget.Share memory = MemoryBudget.OfProcess.NewShare();
        try
        {
            using PortConnections.Connection.Holding held = connection.Hold();
            await attempt.UseAsync(async () =>
            {
                try
                {
                    await RelayAsync(await LentSession.OpenAsync(ccr, known.Name, attempt.Closing));
                }
                catch (Exception e) when (relay is not null || e is not OperationCanceledException)
                {
                    attempt.Fail(e);
                    throw;
                }
            });
        }
        catch (Exception e) when (relay is null)
        {
            return Fatal(
                (e as DbException)?.SqlState ?? "25000",
                e is OperationCanceledException ? attempt.WhyClosed : e.Message);
        }

        await relay!.RunDetachedAsync(stop);
        return null;

        async Task RelayAsync(LentSession session)
        {
            long key = ((long)session.ProcessId << 32) | (uint)RandomNumberGenerator.GetInt32(int.MaxValue);
            SessionMachine machine = new(new(session.Shared, login.Settings, key, memory));
            _byCancelKey[key] = relay = new(program, machine, session, attempt);
            try
            {
                await relay.RunAsync();
            }
            finally
            {
                _byCancelKey.TryRemove(key, out _);
            }
        }
    }
}
