using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Ccr.ApplicationSimulation.Sql;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.ApplicationSimulation.Driver;

internal enum TransactionStatus : byte
{
    Idle = (byte)'I',
    InTransactionBlock = (byte)'T',
}

internal enum DataRowLoadingMode
{
    NonSequential,
}

/// <summary>A row, or the end of a response.</summary>
internal sealed record BackendMessage(object?[]? Row = null, Exception? Error = null)
{
    public byte Code => (byte)(Row is null ? 'Z' : 'D');
}

/// <summary>
/// The private members of Npgsql's physical connection, with their names and signatures. The product's direct sender
/// runs on them. Every fourth session logs its commands, so its commits go through ADO.NET.
/// </summary>
internal sealed class NpgsqlConnector(Link link) : ILogger, IDisposable
{
    private readonly List<string> _queries = [];
    private Queue<BackendMessage> _messages = [];
    private Queue<string?> _columns = [];
    private CancellationToken _cancel;

    public ModelConnection Owner { get; set; } = null!;

    [SuppressMessage("Style", "IDE1006", Justification = "It is the name of Npgsql's field.")]
    public Socket _socket => new ModelConnection.LinkSocket(link);

    public TransactionStatus TransactionStatus =>
        Owner.IsInTransaction ? TransactionStatus.InTransactionBlock : TransactionStatus.Idle;

    public ILogger CommandLogger => this;

    public object ReadBuffer => this;

    /// <summary>The direct sender accepts only tested versions of Npgsql. This adds the model to them.</summary>
    public static void Register() => ConnectorsOf(null)[typeof(ModelConnection)] =
        MethodInvoker.Create(typeof(ModelConnection).GetProperty(nameof(ModelConnection.Connector))!.GetMethod!);

    public IDisposable StartUserAction(CancellationToken cancel, bool cancelsAtServer)
    {
        cancel.ThrowIfCancellationRequested();
        _cancel = cancelsAtServer ? throw new NotSupportedException("A commit must never be cancelled.") : cancel;
        return this;
    }

    public Task WritePregenerated(byte[] messages, bool isAsync, CancellationToken cancel)
    {
        for (int at = 0, length; at < messages.Length; at += 1 + length)
        {
            length = BinaryPrimitives.ReadInt32BigEndian(messages.AsSpan(at + 1));
            _queries.Add(Encoding.ASCII.GetString(messages, at + 5, length - 5));
        }

        return Task.CompletedTask;
    }

    public Task Flush(bool isAsync, CancellationToken cancel) =>
        isAsync ? ExchangeAsync() : Task.FromResult(ModelConnection.Wait(ExchangeAsync()));

    public ValueTask<BackendMessage> ReadMessage(bool isAsync, DataRowLoadingMode mode)
    {
        BackendMessage next = _messages.Dequeue();
        _columns = new(next.Row?.Select(Values.Text) ?? []);
        return next.Error is null ? new(next) : throw next.Error;
    }

    public short ReadInt16() => (short)_columns.Count;

    public int ReadInt32() => (_columns.Peek() ?? _columns.Dequeue())?.Length ?? -1;

    public string ReadString(int length) => _columns.Dequeue()![..length];

    /// <summary>Ends the use that StartUserAction has begun.</summary>
    public void Dispose() => _queries.Clear();

    bool ILogger.IsEnabled(LogLevel logLevel) => link.Session!.Id % 4 == 0;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => throw new NotSupportedException();

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "Connectors")]
    private static extern ref ConcurrentDictionary<Type, MethodInvoker?> ConnectorsOf(NpgsqlSession? owner);

    private async Task<Queue<BackendMessage>> ExchangeAsync()
    {
        string sql = string.Join("; ", _queries.SelectMany(query => query.Split(';')));
        (List<Relation> results, Exception? error) =
            await Owner.SendAsync(sql, [], ModelCommand.Seconds, _queries.Count > 1, cancelsAtServer: false, _cancel);
        return _messages = new(
        [
            .. results.SelectMany(one => one.Rows).Select(row => new BackendMessage(row)),
            .. _queries.Select((_, index) => new BackendMessage(Error: index == 0 ? error : null)),
        ]);
    }
}
