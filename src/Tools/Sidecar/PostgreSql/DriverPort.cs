using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Security.Cryptography;
using Ccr.Protocol;
using Ccr.Sidecar.Hosting;

namespace Ccr.Sidecar;

/// <summary>The port for PostgreSQL's drivers. A connection's user is a token, or a user of the server.</summary>
internal sealed class DriverPort(CcrRuntime ccr, OpenAttempts attempts, IEnumerable<ReplicaOptions> replicas)
    : IConnectionHandler
{
    private readonly ConcurrentDictionary<long, Func<CancellationToken, Task>> _cancelByKey = [];
    private readonly ServerAddress[] _servers =
    [
        .. ccr.Setup.Databases.Values.Select(one => new ServerAddress(one)),
        .. replicas.Select(one => new ServerAddress(ccr.Setup.Databases[one.Primary], one)),
    ];

    private int _pooled;

    public ReadOnlyMemory<byte> Overloaded { get; } = Fatal(
        "53300", $"The sidecar has {SidecarLimits.Connections} connections, which is the limit.").Take();

    public async Task ServeAsync(Stream stream, PortConnections.Connection connection)
    {
        CancellationToken stop = connection.Stop;
        Wire program = new(stream);
        MessageBuffer? last = await ReadStartupAsync(program, stop) switch
        {
            StartupMessage.Login login => await ServeAsync(program, login, connection),
            StartupMessage.Cancel cancel => await CancelAsync(cancel.Key, stop),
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

    private static long NewCancelKey(int processId) =>
        ((long)processId << 32) | (uint)RandomNumberGenerator.GetInt32(int.MaxValue);

    private async Task<MessageBuffer?> CancelAsync(long key, CancellationToken stop)
    {
        await (_cancelByKey.GetValueOrDefault(key)?.Invoke(stop) ?? Task.CompletedTask);
        return null;
    }

    /// <summary>Returns the last messages for the program.</summary>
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

        Attempt? attempt = attempts.Find(login.User);
        if (attempt is null && Attempt.IsToken(login.User))
        {
            return Fatal("28000", await attempts.WhyEndedAsync(login.User) ?? Attempt.NotOpen);
        }

        // Without a name, drivers send the user name.
        string asked =
            attempt is null ? login.Database : login.Database.Replace(login.User, "", StringComparison.Ordinal);
        if (Find(asked) is not { } server)
        {
            string[] names = [.. _servers.Select(one => one.Name)];
            ArgumentException error = new(NearestWord.Sentence(
                $"There is no database '{asked}'", asked, names,
                $"use a name in Ccr:Databases or Sidecar:Replicas ({string.Join(", ", names)})."));
            attempt?.LastError = error;
            return Fatal("3D000", error.Message);
        }

        using MemoryBudget.Share memory = MemoryBudget.OfProcess.NewShare();
        return attempt is null
            ? await ServePooledAsync(program, login, server, memory, connection)
            : await ServeTokenAsync(program, login, server, attempt, memory, connection);
    }

    /// <summary>A configured name, or else the name that exactly one of Ccr:Databases has on its server.</summary>
    private ServerAddress? Find(string name) =>
        Array.Find(_servers, one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
        ?? (Array.FindAll(_servers, one => !one.IsReplica && (name == "" || one.Database == name)) is [var only]
            ? only
            : null);

    private async Task<MessageBuffer?> ServePooledAsync(
        Wire program, StartupMessage.Login login, ServerAddress server, MemoryBudget.Share memory,
        PortConnections.Connection connection)
    {
        if (server.Rules.Impossible is { } setting)
        {
            return Fatal("28000", $"The connection string of {server.Name} has {setting}, which the sidecar cannot "
                + "apply to a session whose login it only passes on. Use SSL Mode=VerifyFull instead, or connect with "
                + "the transaction's token as the user name.");
        }

        HomeSession home;
        try
        {
            home = await HomeSession.ConnectAsync(server, login, connection.Stop);
        }
        catch (Exception e) when (!connection.Stop.IsCancellationRequested)
        {
            string why =
                e is OperationCanceledException or TimeoutException ? "It has not answered in time." : e.Message;
            return Fatal("08001", $"The server of {server.Name} cannot be reached: {why}");
        }

        await using (home)
        {
            if (!await home.LogInAsync(program, connection.Stop))
            {
                return null;
            }

            long key = NewCancelKey(home.ProcessId);
            try
            {
                if (Interlocked.Increment(ref _pooled) > SidecarLimits.PooledConnections)
                {
                    return Fatal("53300", $"The sidecar has {SidecarLimits.PooledConnections} connections with an "
                        + "ordinary user, which is the limit.");
                }

                using PortConnections.Connection.Holding held = connection.Hold();
                PooledConnection pooled = new(ccr, attempts, server, login.User, program, home);
                _cancelByKey[key] = pooled.CancelAsync;
                SharedSession own = new(IsolationLevel.ReadCommitted, home.Parameters, hasPooler: false);
                SessionMachine machine = SessionMachine.AtHome(
                    new(own, login.Settings, key, memory, server.Routines) { IsOfReplica = server.IsReplica });
                if (login.Token != "")
                {
                    machine.JoinAtLogin(login.Token);
                }

                return await pooled.RunAsync(machine, connection.Stop);
            }
            finally
            {
                _cancelByKey.TryRemove(key, out _);
                Interlocked.Decrement(ref _pooled);
            }
        }
    }

    private async Task<MessageBuffer?> ServeTokenAsync(
        Wire program, StartupMessage.Login login, ServerAddress server, Attempt attempt, MemoryBudget.Share memory,
        PortConnections.Connection connection)
    {
        (SessionMachine? machine, long key) = (null, 0);
        try
        {
            using PortConnections.Connection.Holding held = connection.Hold();
            await attempt.UseAsync(async () =>
            {
                try
                {
                    LentSession session = await LentSession.OpenAsync(ccr, server.Primary, attempt.Closing);
                    key = NewCancelKey(session.ProcessId);
                    machine = new(new(session.Shared, login.Settings, key, memory, server.Routines)
                    {
                        IsOfReplica = server.IsReplica,
                    });
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    attempt.Fail(e);
                    throw;
                }

                SessionRelay relay = new(ccr, server.Primary, program, machine, attempt);
                _cancelByKey[key] = _ => relay.CancelAsync();
                await relay.RunAsync();
            });
        }
        catch (Exception e) when (machine is null)
        {
            return Fatal(
                (e as DbException)?.SqlState ?? "25000",
                e is OperationCanceledException ? attempt.WhyClosed : e.Message);
        }
        finally
        {
            _cancelByKey.TryRemove(key, out _);
        }

        if (!machine!.IsFinished)
        {
            using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(connection.Stop);
            limit.CancelAfter(SidecarLimits.KeptConnection);
            await new MachinePump(program, machine).RunDetachedAsync(limit.Token);
        }

        return machine.ToProgram;
    }
}
