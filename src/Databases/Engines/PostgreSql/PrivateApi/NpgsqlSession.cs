using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Xa;

/// <summary>
/// Sends the statements of a commit as simple queries on a physical connection of Npgsql, as Npgsql sends its own
/// COMMIT (docs/internals/adr/0042). This uses private members of its versions 10 and 11. Only the connection's current
/// user may call it.
/// </summary>
internal abstract class NpgsqlSession : CommitSender
{
    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Connectors = new();
    private static readonly ConditionalWeakTable<object, NpgsqlSession?> Known = [];

    /// <summary>
    /// The last two messages. Npgsql has copied them, so messages of the same length can reuse a buffer. A prepared
    /// branch sends two kinds in turn, so the earlier buffer is the one that fits.
    /// </summary>
    private SimpleQueries _last, _earlier;

    /// <summary>True if a transaction is open. The server reports that with each response.</summary>
    public abstract bool IsInTransaction { get; }

    /// <summary>True if Npgsql writes each command to the application's log.</summary>
    protected abstract bool LogsCommands { get; }

    /// <summary>
    /// Returns the connection's direct sender. Null for another driver, and if a statement has to appear in a trace or
    /// in a log.
    /// </summary>
    public static NpgsqlSession? Of(DbConnection connection) =>
        Connectors.GetOrAdd(connection.GetType(), FindConnector) is { } property
        && connection.State == ConnectionState.Open && !DriverSpans.IsNpgsqlTraced
        && property.Invoke(connection) is { } connector
        && Known.GetValue(connector, Bind) is { LogsCommands: false } session
            ? session
            : null;

    public override ValueTask SendAsync(
        DbConnection connection, ReadOnlySpan<CommitStatement> statements, bool oneByOne, DriverUse use,
        CancellationToken cancel)
    {
        (_last, _earlier) = (SimpleQueries.Of(statements, oneByOne, _earlier.Messages), _last);
        return CommitAsync(connection, _last, use.Blocks, cancel);
    }

    protected abstract ValueTask CommitAsync(
        DbConnection connection, SimpleQueries queries, bool blocks, CancellationToken cancel);

    private static T Bind<T>(NamedMember method, object owner)
        where T : Delegate => method.MethodIn(owner.GetType())!.CreateDelegate<T>(owner);

    private static MethodInvoker? FindConnector(Type type) =>
        RuntimeFeature.IsDynamicCodeSupported && type.Assembly.GetName().Name == NpgsqlNames.Direct.Library
        && NpgsqlNames.Direct.ProblemIn(type.Assembly) is null && NpgsqlNames.Connector.MethodIn(type) is { } getter
            ? MethodInvoker.Create(getter)
            : null;

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Native code finds no connector.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The type parameters need no members.")]
    private static NpgsqlSession? Bind(object connector)
    {
        try
        {
            MethodInfo start = NpgsqlNames.StartTimed.MethodIn(connector.GetType())
                ?? NpgsqlNames.StartUserAction.MethodIn(connector.GetType())!;
            MethodInfo read = NpgsqlNames.ReadMessage.MethodIn(connector.GetType())!;
            Type bound = typeof(Bound<,>).MakeGenericType([start.ReturnType, .. read.ReturnType.GenericTypeArguments]);
            return (NpgsqlSession?)Activator.CreateInstance(bound, connector, start, read);
        }
        catch (Exception e) when (e is ArgumentException or TargetInvocationException)
        {
            return null;
        }
    }

    /// <typeparam name="TUse">Npgsql's exclusive use of the connector.</typeparam>
    /// <typeparam name="TMessage">A message of the server.</typeparam>
    private sealed class Bound<TUse, TMessage>(object connector, MethodInfo start, MethodInfo read) : NpgsqlSession
        where TUse : IDisposable
    {
        private const byte Idle = (byte)'I', DataRow = (byte)'D', ReadyForQuery = (byte)'Z';
        private const int WholeRows = 0;

        private readonly Func<CancellationToken, bool, TUse> _start = BindStart(start, connector);

        private readonly Func<bool, int, ValueTask<TMessage>> _read =
            read.CreateDelegate<Func<bool, int, ValueTask<TMessage>>>(connector);

        private readonly Func<byte[], bool, CancellationToken, Task> _write =
            Bind<Func<byte[], bool, CancellationToken, Task>>(NpgsqlNames.Write, connector);

        private readonly Func<bool, CancellationToken, Task> _flush =
            Bind<Func<bool, CancellationToken, Task>>(NpgsqlNames.Flush, connector);

        private readonly Func<byte> _status = Bind<Func<byte>>(NpgsqlNames.Status, connector);

        private readonly Func<TMessage, byte> _code =
            NpgsqlNames.MessageCode.MethodIn(typeof(TMessage))!.CreateDelegate<Func<TMessage, byte>>();

        private readonly ILogger _commands = Bind<Func<ILogger>>(NpgsqlNames.CommandLogger, connector)();

        private readonly RowReader _rows = new(connector);

        public override bool IsInTransaction => _status() != Idle;

        protected override bool LogsCommands => _commands.IsEnabled(LogLevel.Information);

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        protected override async ValueTask CommitAsync(
            DbConnection connection, SimpleQueries queries, bool blocks, CancellationToken cancel)
        {
            Values.Clear();
            StandbyWarnings? warnings = StandbyWarnings.Listen(connection);
            DbException? error = null;
            bool isUnreplicated;
            try
            {
                // With "false", a timeout or the token closes the connection. The server gets no cancel request.
                using TUse use = _start(cancel, false);
                await _write(queries.Messages, !blocks, CancellationToken.None).ConfigureAwait(false);
                await _flush(!blocks, CancellationToken.None).ConfigureAwait(false);
                for (int responses = queries.Count; responses > 0;)
                {
                    try
                    {
                        byte code = _code(await _read(!blocks, WholeRows).ConfigureAwait(false));
                        responses -= code == ReadyForQuery ? 1 : 0;
                        if (code == DataRow)
                        {
                            _rows.AddTo(Values);
                        }
                    }
                    catch (DbException e) when (connection.State == ConnectionState.Open)
                    {
                        error ??= e; // Npgsql throws the error when the response has ended
                        responses--;
                    }
                }
            }
            catch (DbException e)
            {
                error ??= e;
            }
            finally
            {
                isUnreplicated = warnings?.Stop(connection) == true;
            }

            CommitWait.ThrowIfFailed(connection, error, isUnreplicated);
        }

        /// <summary>Npgsql 11 also takes a timeout. Null means the connection string's, as before.</summary>
        private static Func<CancellationToken, bool, TUse> BindStart(MethodInfo method, object owner)
        {
            if (method.GetParameters().Length == 2)
            {
                return method.CreateDelegate<Func<CancellationToken, bool, TUse>>(owner);
            }

            Func<CancellationToken, bool, TimeSpan?, TUse> timed =
                method.CreateDelegate<Func<CancellationToken, bool, TimeSpan?, TUse>>(owner);
            return (cancel, cancelsAtServer) => timed(cancel, cancelsAtServer, null);
        }
    }

    /// <summary>Reads a row whose columns are text from the connector's buffer.</summary>
    private sealed class RowReader
    {
        private readonly Func<object> _current;
        private object _buffer;
        private Func<short> _int16;
        private Func<int> _int32;
        private Func<int, string> _text;

        public RowReader(object connector)
        {
            _current = Bind<Func<object>>(NpgsqlNames.ReadBuffer, connector);
            Use(_current());
        }

        public void AddTo(List<string?> values)
        {
            if (_current() is var buffer && buffer != _buffer)
            {
                Use(buffer); // a large row gets a buffer of its own
            }

            for (int columns = _int16(); columns > 0; columns--)
            {
                values.Add(_int32() is >= 0 and int length ? _text(length) : null);
            }
        }

        [MemberNotNull(nameof(_buffer), nameof(_int16), nameof(_int32), nameof(_text))]
        private void Use(object buffer)
        {
            _buffer = buffer;
            _int16 = Bind<Func<short>>(NpgsqlNames.ReadInt16, buffer);
            _int32 = Bind<Func<int>>(NpgsqlNames.ReadInt32, buffer);
            _text = Bind<Func<int, string>>(NpgsqlNames.ReadString, buffer);
        }
    }
}
