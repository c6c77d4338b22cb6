using System.Diagnostics;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Serves one node's part of a group. It outlives a kill of its processes, or of the group, and builds them again when
/// the home restarts.
/// </summary>
public sealed class GroupPart
{
    private const int Killed = 128 + Libc.SigKill;
    private const int LooksForFirst = 10;

    private readonly PartRequest _request;
    private readonly HomeLine _line;
    private readonly PartParty _party;
    private readonly TimeProvider _time = TimeProvider.System;
    private CheckpointServer _server = null!;
    private Task<int>? _program;
    private int _exitCode = Killed;

    private GroupPart(PartRequest request, HomeLine line, string home) =>
        (_request, _line, _party) = (request, line, new PartParty(line, home, _time));

    private GroupFolder Folder => _request.Folder;

    /// <summary>Ends with the part; the result is its program's exit code.</summary>
    /// <exception cref="IOException">It cannot be served, or is refused; the message is a sentence.</exception>
    /// <exception cref="CcrManagerLostException">This node's manager is out of reach.</exception>
    public static async Task<int> ServeAsync(PartRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.Settings is not { Node: { } data, Home: { } home } || !NodeName.TryParse(home, out _))
        {
            throw new IOException("A part needs this node's data folder, and the name of the group's node.");
        }

        if (request.Folder is { Part: null, Member: { } pid }) // what is left of a lodger is killed by the restart
        {
            throw new IOException($"The part of '{request.Folder.Name}' is alive as process {pid}: end it first.");
        }

        if (request.Command.Count > 0)
        {
            int tag = Random.Shared.Next(PartName.TagMax + 1);
            request = request with { Settings = request.Settings with { PartTag = tag } };
        }

        NodeLayout node = new(data);
        string server = GroupSettings.ServerNameOf(home, request.Folder);
        PartState state = new(
            NodeName.Parse(await GroupHost.NodeOfAsync(node, cancellation).ConfigureAwait(false)), 0,
            request.Command.Count > 0 ? PartCondition.Joining : PartCondition.Lost, request.Settings.PartHost, "")
        {
            Tag = request.Settings.PartTag,
            Files = request.Settings.Files,
        };
        HomeLine line = new(node, server, state, TimeProvider.System);
        await using (line.ConfigureAwait(false))
        {
            return await new GroupPart(request, line, server).ServeAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task<int> ServeAsync(CancellationToken cancellation)
    {
        bool isNew = _request.Command.Count > 0;
        GroupSettings settings = isNew ? await AskToJoinAsync(cancellation).ConfigureAwait(false) : _request.Settings;
        GroupHost host = await GroupHost.StartAsync(Folder, settings, _request.Log, [], _party, cancellation)
            .ConfigureAwait(false);
        await using (host.ConfigureAwait(false))
        {
            _server = host.Server;
            _line.Abandoned = _server.Turn.Abandon;
            try
            {
                await _server.Registered.WaitAsync(cancellation).ConfigureAwait(false);
                await UseBackupAsync(settings.Backup, isWaiting: !isNew).ConfigureAwait(false);
                if (isNew)
                {
                    await BeginAsync(cancellation).ConfigureAwait(false);
                }
                else
                {
                    _line.Keep(null, _request.Log);
                    TellWaiting("");
                }

                return await FollowAsync(cancellation).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (Folder.Part is not null)
            {
                await KillAsync().ConfigureAwait(false); // a lodger ends with its home
                throw;
            }
            finally
            {
                await UseBackupAsync(null, isWaiting: false).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A restart of the home may name another one, or none.</summary>
    private async Task UseBackupAsync(string? node, bool isWaiting)
    {
        PartBackup? before = _line.Backup;
        _line.Backup = node is null ? null : new PartBackup(_server, node, _line, isWaiting);
        await (before?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>A part keeps as many checkpoints as the home: each cut that can be chosen there is here too.</summary>
    private async Task<GroupSettings> AskToJoinAsync(CancellationToken cancellation)
    {
        _line.Keep(await _line.FindAsync(cancellation).ConfigureAwait(false), _request.Log);
        PartsMessage? word = await _line.Words.ReadAsync(cancellation).ConfigureAwait(false);
        if (word is not PartWelcome welcome)
        {
            throw new IOException((word as PartOrder)?.Reason ?? $"{_request.Settings.Home} has ended the connection.");
        }

        _line.State = _line.State with { Life = welcome.Life, Host = welcome.Host };
        GroupSettings homes = GroupSettings.Of(welcome.Settings.Span);
        return _request.Settings with
        {
            Keep = homes.Keep,
            ChainMax = homes.ChainMax,
            SpaceLimitOctets = homes.SpaceLimitOctets,
            Backup = homes.Backup,
            PartHost = welcome.Host,
        };
    }

    private async Task BeginAsync(CancellationToken cancellation)
    {
        TaskCompletionSource isUp = Prepare();
        try
        {
            await _party.AwaitGoAsync(cancellation).ConfigureAwait(false);
            Task arrived = _server.Arrived;
            _program = WatchAsync(() => JacketFiles.Run(Folder, _request.Command));
            await Task.WhenAny(arrived, _program).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is CheckpointFailedException or IOException)
        {
            _request.Tell(failed.Message);
            _program = Task.FromResult(1); // the home may count on it already: it leaves as one that has run
        }
        finally
        {
            isUp.SetResult();
        }
    }

    /// <summary>Does what the program's end and the home's words ask for.</summary>
    private async Task<int> FollowAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Task word = _line.Words.WaitToReadAsync(cancellation).AsTask();
            if (await Task.WhenAny(_program ?? word, word).ConfigureAwait(false) == _program)
            {
                await HasEndedAsync().ConfigureAwait(false);
                continue;
            }

            switch (await _line.Words.ReadAsync(cancellation).ConfigureAwait(false))
            {
                case PartWelcome { Cut: { } cut } welcome:
                    await KillAsync().ConfigureAwait(false);
                    string? backup = GroupSettings.Of(welcome.Settings.Span).Backup;
                    (_server.Options.Settings with { Backup = backup }).Write(Folder.Root);
                    await UseBackupAsync(backup, isWaiting: false).ConfigureAwait(false);
                    await RestartAsync(welcome.Life, cut, cancellation).ConfigureAwait(false);
                    break;
                case PartOrder when _line.State.Condition == PartCondition.Ended:
                    return _exitCode;
                case PartOrder { Verb: PartVerb.Halt } halt when _program is not null:
                    await KillAsync().ConfigureAwait(false);
                    TellWaiting(halt.Reason + " ");
                    break;
                case PartOrder { Verb: PartVerb.Leave } leave:
                    return await RunOnAloneAsync(leave.Reason).ConfigureAwait(false);
                case PartOrder { Verb: PartVerb.Refuse } refusal:
                    await KillAsync().ConfigureAwait(false);
                    throw new IOException(refusal.Reason);
            }
        }
    }

    /// <summary>Most programs end by themselves when those that they talk to have.</summary>
    private async Task<int> RunOnAloneAsync(string why)
    {
        await UseBackupAsync(null, isWaiting: false).ConfigureAwait(false);
        await _line.DisposeAsync().ConfigureAwait(false);
        Task<int> program = _program ?? Task.FromResult(_exitCode);
        if (await Task.WhenAny(program, Task.Delay(PartLimits.TellAfter, _time)).ConfigureAwait(false) != program)
        {
            _request.Tell($"{why} This part runs on alone, without checkpoints.");
        }

        return await program.ConfigureAwait(false);
    }

    private async Task HasEndedAsync()
    {
        _exitCode = await _program!.ConfigureAwait(false);
        if (PartLimits.IsKilled(_exitCode))
        {
            await KillAsync().ConfigureAwait(false);
            TellWaiting($"The part has ended with {_exitCode}, and the group with it. ");
            return;
        }

        _program = null;
        for (Task sent = _line.Carrier!.LingerAsync(); !sent.IsCompleted && !_line.HasWord();)
        {
            await Task.WhenAny(sent, Task.Delay(PartLimits.Look, _time)).ConfigureAwait(false);
        }

        _line.State = _line.State with { Condition = PartCondition.Ended };
        if (!_line.IsLinked && !_line.HasWord())
        {
            _request.Tell($"The part has ended, and waits until {_request.Settings.Home} is reached, to say so.");
        }
    }

    private async Task RestartAsync(long life, AtomicActionId cut, CancellationToken cancellation)
    {
        TaskCompletionSource isUp = Prepare();
        _line.State = _line.State with { Life = life, Condition = PartCondition.Running, Reason = "" };
        try
        {
            CheckpointRecord own = _server.Store.Read(all => all.Checkpoints.LastOrDefault(c => cut.Equals(c.Action)))
                ?? throw new CheckpointFailedException($"Its checkpoint of {cut} is not in '{Folder.Root}' any more.");
            RestartRequest request = new()
            {
                At = own.Number,
                Tell = _request.Tell,
                Launch = launch => _program = WatchAsync(() => JacketFiles.Restart(Folder, launch)),
            };
            await _server.RestartAsync(request, cancellation).ConfigureAwait(false);
        }
        catch (CheckpointFailedException failed)
        {
            // The numbers of this node's checkpoints are not those that can be chosen.
            string why = failed.Message.Split(" Others can be chosen")[0];
            await KillAsync(why).ConfigureAwait(false);
            TellWaiting(why + " ");
        }
        finally
        {
            isUp.SetResult();
        }
    }

    /// <summary>For the next launch; cuts wait until the result is set.</summary>
    private TaskCompletionSource Prepare()
    {
        TaskCompletionSource isUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _party.IsUp = isUp.Task;
        _line.Carrier = new PacketCarrier(Folder, _line.Carry, _line.Flush, _time);
        return isUp;
    }

    /// <summary>Process 1 tidies up after the first one, unless it is still being built.</summary>
    private async Task KillAsync(string why = "")
    {
        _line.Carrier?.Dispose();
        for (int looks = 0; _program is { IsCompleted: false } || Folder.Member is not null; looks++)
        {
            if ((looks < LooksForFirst ? Folder.First : Folder.Init) is { } pid)
            {
                _ = Libc.kill(pid, Libc.SigKill);
            }

            await Task.Delay(PartLimits.Look, _time, CancellationToken.None).ConfigureAwait(false);
        }

        _program = null;
        _line.State = _line.State with { Condition = PartCondition.Lost, Reason = why };
    }

    private void TellWaiting(string why)
    {
        if (Folder.Part is null)
        {
            _request.Tell($"{why}This part waits for a restart of '{Folder.Name}' on {_request.Settings.Home}.");
        }
    }

    /// <summary>Signals are the program's while there is one; else they end this process.</summary>
    private static Task<int> WatchAsync(Func<Process> launch)
    {
        ProgramSignals signals = new();
        try
        {
            return WatchAsync(signals.Launch(launch), signals);
        }
        catch
        {
            signals.Dispose();
            throw;
        }
    }

    private static async Task<int> WatchAsync(Process launcher, ProgramSignals signals)
    {
        using (launcher)
        using (signals)
        {
            await launcher.WaitForExitAsync().ConfigureAwait(false);
            return launcher.ExitCode;
        }
    }
}
