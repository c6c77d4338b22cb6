using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// Forwards signals to a launched program, and keeps this process alive until the program exits. Signals from the
/// terminal reach the program directly.
/// </summary>
internal sealed class ProgramSignals : IDisposable
{
    private const int Hup = 1, Usr1 = 10, Usr2 = 12, Alrm = 14, Term = 15, Winch = 28;

    private readonly List<PosixSignalRegistration> _registrations = [];
    private readonly Lock _launching = new();
    private Process? _launched;

    /// <summary>Handles no signals until <see cref="Launch"/> is called.</summary>
    public ProgramSignals()
    {
    }

    /// <summary>Starts to forward signals.</summary>
    /// <param name="program">The launched process.</param>
    public ProgramSignals(Func<Process?> program)
    {
        ArgumentNullException.ThrowIfNull(program);
        PassOn(program);
    }

    /// <summary>False if the caller handles SIGTERM itself.</summary>
    internal bool ForwardsTerminate { get; init; } = true;

    /// <summary>
    /// Ignores the signals for reloading and log rotation, in a process that has no program to forward them to.
    /// </summary>
    /// <param name="hangUpToo">Whether SIGHUP means a reload, as it does under a service manager.</param>
    internal static ProgramSignals IgnoreReloads(bool hangUpToo)
    {
        ProgramSignals signals = new();
        foreach (int number in hangUpToo ? new[] { Usr1, Usr2, Hup } : [Usr1, Usr2])
        {
            signals.Register((PosixSignal)number, number, static () => null, static () => false);
        }

        return signals;
    }

    /// <summary>Starts the program. A signal that arrives meanwhile is forwarded once it has started.</summary>
    public Process Launch(Func<Process> start)
    {
        ArgumentNullException.ThrowIfNull(start);
        lock (_launching)
        {
            if (_registrations.Count == 0)
            {
                PassOn(() => _launched);
            }

            return _launched = start();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _registrations.ForEach(one => one.Dispose());

    private void PassOn(Func<Process?> program)
    {
        foreach ((PosixSignal keyed, int number) in new[] { (PosixSignal.SIGINT, 2), (PosixSignal.SIGQUIT, 3) })
        {
            Register(keyed, number, program, static () => !IsInForeground());
        }

        Register((PosixSignal)Winch, Winch, program, static () => !IsInForeground());
        Register(PosixSignal.SIGTERM, Term, program, () => ForwardsTerminate);
        foreach (int number in new[] { Hup, Usr1, Usr2, Alrm })
        {
            Register((PosixSignal)number, number, program, static () => true);
        }
    }

    private void Register(PosixSignal signal, int number, Func<Process?> program, Func<bool> isForUsAlone) =>
        _registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            lock (_launching)
            {
                if (isForUsAlone() && program() is { HasExited: false } running)
                {
                    _ = Libc.kill(running.Id, number);
                }
            }
        }));

    /// <summary>
    /// True if a signal from the terminal reaches this process, and so the program too. A handler cannot tell where its
    /// signal came from.
    /// </summary>
    private static bool IsInForeground()
    {
        try
        {
            // proc(5): the process group is field 5, the terminal's foreground group field 8, -1 without a terminal.
            string stat = File.ReadAllText("/proc/self/stat");
            string[] words = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return words[2] == words[5];
        }
        catch (IOException)
        {
            return true;
        }
    }
}
