using System.Diagnostics;
using Ccr.Artemis.Storage;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Hosts one node's part of a group, for 'ccrctl artemis join'. It outlives a kill of its processes or of the group,
/// and restores them when the home restarts.
/// </summary>
internal sealed class GroupPart
{
    private const int Killed = 128 + Libc.SigKill;
    private const int LooksForFirst = 10;

    private readonly PartRequest _request;
    private readonly HomeClient _home;
    private readonly PartParticipant _participant;
    private readonly TimeProvider _time = TimeProvider.System;
    private CheckpointServer _server = null!;
    private Task<int>? _program;
    private int _exitCode = Killed;

    private GroupPart(PartRequest request, HomeClient line, string home) =>
        (_request, _home, _participant) = (request, line, new PartParticipant(line, home, _time));

    private GroupFolder Folder => _request.Folder;

    /// <summary>Serves the part until it ends, and returns its program's exit code.</summary>
    /// <exception cref="IOException">The part cannot be served, or the home has rejected it.</exception>
    /// <exception cref="CcrManagerLostException">This node's manager is unreachable.</exception>
    public static async Task<int> ServeAsync(PartRequest request, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        SupportedSystem.Require();
        if (request.Settings is not { Node: { } data, Home: { } home } || !NodeName.TryParse(home, out _))
        {
            throw new IOException("A part needs this node's data directory, and the name of the group's home node.");
        }

        // What is left of an adopted part is killed by the restart.
        if (request.Folder is { Part: null, Member: { } pid })
        {
            throw new IOException(
                $"The part of '{request.Folder.Name}' is still running as process {pid}. Stop it first.");
        }

        if (request.Command.Count > 0)
        {
            int tag = Random.Shared.Next(PartName.TagMax + 1);
            request = request with { Settings = request.Settings with { PartTag = tag } };
        }

        NodeLayout node = new(data);
        string server = GroupSettings.ServerNameOf(home, request.Folder);
        PartState state = new(
            NodeName.Parse(await GroupServer.NodeOfAsync(node, cancellation).ConfigureAwait(false)), 0,
            request.Command.Count > 0 ? PartCondition.Joining : PartCondition.Lost, request.Settings.PartHost, "")
        {
            Tag = request.Settings.PartTag,
            Files = request.Settings.Files,
        };
        HomeClient line = new(node, server, state, TimeProvider.System);
        await using (line.ConfigureAwait(false))
        {
            return await new GroupPart(request, line, server).ServeAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task<int> ServeAsync(CancellationToken cancellation)
    {
        bool isNew = _request.Command.Count > 0;
        GroupSettings settings = isNew ? await AskToJoinAsync(cancellation).ConfigureAwait(false) : _request.Settings;
        GroupHost host = await GroupHost.StartAsync(Folder, settings, _request.Events, [], _participant, cancellation)
            .ConfigureAwait(false);
        await using (host.ConfigureAwait(false))
        {
            _server = host.Server;
            _home.Abandoned = _server.CheckpointLock.Abandon;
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
                    _home.Keep(null, _request.Events);
                    TellWaiting("");
                }

                return await FollowAsync(cancellation).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (Folder.Part is not null)
            {
                await KillAsync().ConfigureAwait(false); // an adopted part ends with its home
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
        PartBackup? before = _home.Backup;
        _home.Backup = node is null
            ? null
            : new PartBackup(_server.Options, _server.Store, () => _server.HasManager, node, _home, isWaiting);
        await (before?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>
    /// A part keeps as many checkpoints as the home: each checkpoint that can be chosen there is here too.
    /// </summary>
    private async Task<GroupSettings> AskToJoinAsync(CancellationToken cancellation)
    {
        _home.Keep(await _home.FindAsync(cancellation).ConfigureAwait(false), _request.Events);
        PartsMessage? message = await _home.Orders.TakeAsync(cancellation).ConfigureAwait(false);
        if (message is not PartWelcome welcome)
        {
            throw new IOException(
                (message as PartOrder)?.Reason ?? $"{_request.Settings.Home} has closed the connection.");
        }

        _home.State = _home.State with { Life = welcome.Life, Host = welcome.Host };
        GroupSettings homes = GroupSettings.Of(welcome.Settings.Span);
        return _request.Settings with
        {
            Keep = homes.Keep,
            ChainMax = homes.ChainMax,
            SpaceLimitOctets = homes.SpaceLimitOctets,
            Backup = homes.Backup,
            Ignored = homes.Ignored,
            PartHost = welcome.Host,
        };
    }

    private async Task BeginAsync(CancellationToken cancellation)
    {
        TaskCompletionSource isUp = Prepare();
        try
        {
            await _participant.AwaitGoAsync(cancellation).ConfigureAwait(false);
            Task arrived = _server.Arrived;
            _program = WatchAsync(() => JacketFiles.Run(Folder, _request.Command));
            await Task.WhenAny(arrived, _program).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is CheckpointFailedException or IOException)
        {
            _request.Notices.Tell(failed.Message);
            _program = Task.FromResult(1); // the home may count on it already: it leaves as one that has run
        }
        finally
        {
            isUp.SetResult();
        }
    }

    /// <summary>Reacts to the program's exit and to the home's orders.</summary>
    private async Task<int> FollowAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Task message = _home.Orders.WaitToReadAsync(cancellation).AsTask();
            if (await Task.WhenAny(_program ?? message, message).ConfigureAwait(false) == _program)
            {
                await HasEndedAsync().ConfigureAwait(false);
                continue;
            }

            switch (await _home.Orders.TakeAsync(cancellation).ConfigureAwait(false))
            {
                case PartWelcome { Cut: { } cut } welcome:
                    await KillAsync().ConfigureAwait(false);
                    GroupSettings homes = GroupSettings.Of(welcome.Settings.Span);
                    (_server.Options.Settings with { Backup = homes.Backup }).Write(Folder.Root);
                    await UseBackupAsync(homes.Backup, isWaiting: false).ConfigureAwait(false);
                    await RestartAsync(welcome.Life, cut, homes.RefusesLoss, cancellation).ConfigureAwait(false);
                    break;
                case PartOrder { Verb: PartVerb.Terminate }:
                    _program = _program is null ? null : TerminateAsync(_program);
                    break;
                case PartOrder when _home.State.Condition == PartCondition.Ended:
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

    private async Task<int> TerminateAsync(Task<int> program)
    {
        _server.Lifecycle.TerminateAll();
        int exitCode = await program.ConfigureAwait(false);
        await _server.Lifecycle.ExitOfAsync(exitCode).ConfigureAwait(false); // waits for the other processes
        return exitCode;
    }

    /// <summary>Most programs end by themselves when those that they talk to have.</summary>
    private async Task<int> RunOnAloneAsync(string why)
    {
        await UseBackupAsync(null, isWaiting: false).ConfigureAwait(false);
        await _home.DisposeAsync().ConfigureAwait(false);
        Task<int> program = _program ?? Task.FromResult(_exitCode);
        await ((Task)program).WaitAsync(PartLimits.TellAfter, _time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!program.IsCompleted)
        {
            _request.Notices.Tell($"{why} This part continues alone, without checkpoints.");
        }

        return await program.ConfigureAwait(false);
    }

    private async Task HasEndedAsync()
    {
        _exitCode = await _program!.ConfigureAwait(false);
        if (PartLimits.IsKilled(_exitCode))
        {
            await KillAsync().ConfigureAwait(false);
            TellWaiting($"The part exited with {_exitCode}, which stops the whole group. ");
            return;
        }

        _program = null;
        for (Task sent = _home.Forwarder!.LingerAsync(); !sent.IsCompleted && !_home.HasOrder();)
        {
            await sent.WaitAsync(PartLimits.PollInterval, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _home.State = _home.State with { Condition = PartCondition.Ended };
        if (!_home.IsLinked && !_home.HasOrder())
        {
            _request.Notices.Tell(
                $"The part has ended, and waits until {_request.Settings.Home} is reachable to report that.");
        }
    }

    private async Task RestartAsync(long life, AtomicActionId cut, bool refusesLoss, CancellationToken cancellation)
    {
        TaskCompletionSource isUp = Prepare();
        _home.State = _home.State with { Life = life, Condition = PartCondition.Running, Reason = "" };
        try
        {
            CheckpointRecord own = _server.Store.Read(all => all.Checkpoints.LastOrDefault(c => cut.Equals(c.Action)))
                ?? throw new CheckpointFailedException($"Its checkpoint of {cut} is no longer in '{Folder.Root}'.");
            RestartRequest request = new()
            {
                At = own.Number,
                ListsOthers = false,
                AcceptsLoss = !refusesLoss,
                Notices = _request.Notices,
                Launch = launch => _program = WatchAsync(() => JacketFiles.Restart(Folder, launch)),
            };
            await _server.RestartAsync(request, cancellation).ConfigureAwait(false);
        }
        catch (CheckpointFailedException failed)
        {
            await KillAsync(failed.Message).ConfigureAwait(false);
            TellWaiting(failed.Message + " ");
        }
        finally
        {
            isUp.SetResult();
        }
    }

    /// <summary>For the next launch; checkpoints wait until the result is set.</summary>
    private TaskCompletionSource Prepare()
    {
        TaskCompletionSource isUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _participant.IsUp = isUp.Task;
        _home.Forwarder = new PacketForwarder(Folder, _home.Carry, _home.Flush, _time);
        return isUp;
    }

    /// <summary>Process 1 cleans up after the first process, unless it is still being restored.</summary>
    private async Task KillAsync(string why = "")
    {
        _home.Forwarder?.Dispose();
        for (int looks = 0; _program is { IsCompleted: false } || Folder.Member is not null; looks++)
        {
            if ((looks < LooksForFirst ? Folder.First : Folder.Init) is { } pid)
            {
                _ = Libc.kill(pid, Libc.SigKill);
            }

            await Task.Delay(PartLimits.PollInterval, _time, CancellationToken.None).ConfigureAwait(false);
        }

        _program = null;
        _home.State = _home.State with { Condition = PartCondition.Lost, Reason = why };
    }

    private void TellWaiting(string why)
    {
        if (Folder.Part is null)
        {
            _request.Notices.Tell(
                $"{why}This part waits for a restart of '{Folder.Name}' on {_request.Settings.Home}.");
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
