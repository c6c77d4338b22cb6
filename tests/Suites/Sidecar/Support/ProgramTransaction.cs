using System.Net.Sockets;
using System.Text;
using Ccr.Databases.Testing;
using Npgsql;

namespace Ccr.Sidecar.Tests;

/// <summary>A program's side of the control protocol. Npgsql stands for the program's driver.</summary>
internal sealed class ProgramTransaction : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private StreamReader _replies = null!;

    /// <summary>The sidecar's last line.</summary>
    public ControlReply Reply { get; private set; } = null!;

    public static async Task<ProgramTransaction> BeginAsync(SidecarProcess sidecar, string first = "{}")
    {
        ProgramTransaction transaction = new();
        await transaction._socket.ConnectAsync(new UnixDomainSocketEndPoint(sidecar.Socket));
        transaction._replies = new(new NetworkStream(transaction._socket));
        await transaction.SendAsync(first);
        return transaction;
    }

    /// <summary>Connects without a pool, and without loading types.</summary>
    public static async Task<NpgsqlConnection> OpenAsync(int port, string database, string token, string more = "")
    {
        NpgsqlDataSourceBuilder source =
            new($"Host=127.0.0.1;Port={port};Database={database};Username={token};Pooling=false;Enlist=false;{more}");
        return await source.ConfigureTypeLoading(types => types.EnableTypeLoading(false)).Build().OpenConnectionAsync();
    }

    public Task<NpgsqlConnection> OpenAsync(string database, string more = "") =>
        OpenAsync(Reply.Port!.Value, database, Reply.Token!, more);

    /// <summary>Runs SQL on a connection of its own, and returns its first value.</summary>
    public async Task<object?> ExecuteAsync(string database, string sql)
    {
        await using NpgsqlConnection connection = await OpenAsync(database);
        await using NpgsqlCommand command = new(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    public Task InsertAsync(string database, string id) =>
        ExecuteAsync(database, $"INSERT INTO ledger VALUES ('{id}')");

    /// <summary>Sends a line, and returns the next reply.</summary>
    public async Task<ControlReply> SendAsync(string line)
    {
        await _socket.SendAsync(Encoding.UTF8.GetBytes(line + "\n"));
        return await ReadAsync();
    }

    public async Task<ControlReply> ReadAsync() =>
        Reply = ControlReply.Parse(await _replies.ReadLineAsync(Wait.Token()) ?? throw new EndOfStreamException());

    public void Dispose() => _socket.Dispose();
}
