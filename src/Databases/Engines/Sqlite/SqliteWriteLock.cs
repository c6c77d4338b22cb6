using System.Reflection;
using System.Runtime.InteropServices;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>Asks the native library whether a connection has the write lock. SQLitePCLRaw has no such call.</summary>
internal sealed class SqliteWriteLock(nint transactionState, nint fileControl, nint findVfs)
{
    private const int Writing = 2, HasMoved = 20; // SQLITE_TXN_WRITE, SQLITE_FCNTL_HAS_MOVED
    private const string Main = "main";

    private readonly TransactionState _state =
        Marshal.GetDelegateForFunctionPointer<TransactionState>(transactionState);

    private readonly FileControl _control = Marshal.GetDelegateForFunctionPointer<FileControl>(fileControl);
    private readonly FindVfs _findVfs = Marshal.GetDelegateForFunctionPointer<FindVfs>(findVfs);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int TransactionState(nint connection, [MarshalAs(UnmanagedType.LPUTF8Str)] string schema);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int FileControl(
        nint connection, [MarshalAs(UnmanagedType.LPUTF8Str)] string schema, int operation, ref int value);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate nint FindVfs(nint name);

    /// <summary>Null if the library that SQLitePCLRaw names cannot be found, or is too old.</summary>
    public static SqliteWriteLock? Load(Assembly raw) =>
        (SqliteNames.NativeLibrary.In(raw) as MethodInfo)?.Invoke(null, null) is string name
        && NativeLibrary.TryLoad(name, raw, null, out nint library)
        && NativeLibrary.TryGetExport(library, SqliteNames.TransactionState, out nint state)
        && NativeLibrary.TryGetExport(library, SqliteNames.FileControl, out nint control)
        && NativeLibrary.TryGetExport(library, SqliteNames.FindVfs, out nint vfs)
            ? new(state, control, vfs)
            : null;

    /// <summary>
    /// False also if the locked file was replaced. SQLite takes the connection's mutex, so this waits for a statement
    /// that is running on another thread.
    /// </summary>
    public bool IsHeldBy(SafeHandle connection) => Ask(connection, handle =>
    {
        if (_state(handle, Main) != Writing)
        {
            return false;
        }

        int hasMoved = 0;
        _control(handle, Main, HasMoved, ref hasMoved); // Windows leaves the 0: an open file cannot move there
        return hasMoved == 0;
    }) == true;

    /// <summary>True if the transaction has the write lock of this schema. Null if SQLite cannot be asked.</summary>
    public bool? IsHeldFor(SafeHandle connection, string schema) =>
        Ask(connection, handle => _state(handle, schema) == Writing);

    private bool? Ask(SafeHandle connection, Func<nint, bool> question)
    {
        bool isKept = false;
        try
        {
            connection.DangerousAddRef(ref isKept);
            nint handle = connection.DangerousGetHandle();
            return IsOwn(handle) ? question(handle) : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
        finally
        {
            if (isKept)
            {
                connection.DangerousRelease();
            }
        }
    }

    /// <summary>
    /// The application may have loaded another build of SQLite, whose handles this one must not get. A connection
    /// begins with the address of its VFS. The comparison also excludes a VFS that takes no locks.
    /// </summary>
    private bool IsOwn(nint handle) => Marshal.ReadIntPtr(handle) == _findVfs(0);
}
