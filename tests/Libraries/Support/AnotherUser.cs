using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Ccr.Os;
using Ccr.Transport;

namespace Ccr.TestSupport;

/// <summary>
/// Somebody who is neither root nor the user that the services run as, and is a member of the sockets' group. Root
/// takes another user's numbers for the moment in which it connects. Nobody else can do that: then the services are
/// told that they belong to another user, and this one connects as it is.
/// </summary>
internal static partial class AnotherUser
{
    private const int Stranger = 654_321;

    private static bool IsRoot => Prerequisites.IsLinux
        ? Environment.IsPrivilegedProcess
        : throw MissingPrerequisiteException.ForLinux("another user");

    /// <summary>As the kernel has it.</summary>
    public static int Id => IsRoot ? Stranger : SocketPeer.OwnUserId;

    /// <summary>A group that this user is a member of, and to which this process may give its sockets.</summary>
    public static int Group => IsRoot ? Stranger + 1 : OwnGroup();

    /// <summary>Lets the members of the group in, and the manager see a stranger in this user.</summary>
    public static AccessOptions Access(string serve = "", string resolve = "") => new()
    {
        Group = Group.ToString(CultureInfo.InvariantCulture),
        Serve = serve,
        Resolve = resolve,
        Owner = IsRoot ? SocketPeer.OwnUserId : Stranger,
    };

    /// <summary>Connects as this user.</summary>
    /// <param name="path">The path of a Unix socket.</param>
    /// <param name="isMember">False: it is in no group of the socket's; only root can show that.</param>
    public static Socket Connect(string path, bool isMember = true)
    {
        if (IsRoot)
        {
            // Once as root, so that the runtime has loaded and compiled all of it: a thread that it starts for that
            // inherits the user, and may not be able to read the program.
            OnThread(Open, 0, 0).Dispose();
        }

        return Do(Open, isMember);

        Socket Open()
        {
            Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return socket;
        }
    }

    /// <summary>Does something as this user. It must not wait: the rest would be done by others.</summary>
    public static T Do<T>(Func<T> act, bool isMember = true) =>
        IsRoot ? OnThread(act, Stranger, isMember ? Group : Stranger) : act();

    /// <summary>The thread gives nothing to others, and ends with what it has become.</summary>
    private static T OnThread<T>(Func<T> act, int id, int supplementaryGroup)
    {
        T? result = default;
        Exception? failure = null;
        Thread thread = new(() =>
        {
            try
            {
                Become(id, supplementaryGroup);
                result = act();
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        return failure is null ? result! : throw failure;
    }

    /// <summary>
    /// To the kernel user and groups are a thread's own; it is the library's functions that change them for all
    /// threads, and so these are not used.
    /// </summary>
    private static void Become(int id, int supplementaryGroup)
    {
        (nint groups, nint user, nint group) = RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => (116, 117, 119),
            Architecture.Arm64 => (159, 147, 149),
            Architecture other => throw new PlatformNotSupportedException($"{other} has other numbers: add them."),
        };
        if (SetGroups(groups, 1, [supplementaryGroup]) != 0 || SetIds(group, id, id, id) != 0
            || SetIds(user, id, id, id) != 0)
        {
            throw new InvalidOperationException("Root may not become another user here.");
        }
    }

    private static int OwnGroup() => int.Parse(
        File.ReadLines("/proc/self/status").Single(line => line.StartsWith("Gid:", StringComparison.Ordinal))
            .Split('\t')[2],
        CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SetGroups(nint number, nint count, int[] groups);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SetIds(nint number, nint real, nint effective, nint saved);
}
