using System.Text;
using Ccr.Client;
using Ccr.Common.OperatingSystem;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Client;

namespace Ccr.Resources.Files;

/// <summary>
/// Transactional access to the files of any node. A transaction sees its own changes at once, and others see them after
/// the commit. One instance serves all transactions of a process.
/// </summary>
/// <remarks>
/// Every method throws <see cref="CcrRefusedException"/> if the Server rejects the request. Retry the victim of a
/// deadlock as a new transaction (CcrClient.RunAsync). A lost response makes the transaction rollback-only. A call
/// takes effect wholly or not at all. Calls of one transaction for one file run in the order in which they were made.
/// </remarks>
public sealed class CcrFiles : IAsyncDisposable
{
    private readonly Dictionary<string, Task<FilesConnection>> _connections = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _over = new();
    private bool _disposed;

    /// <summary>Reads a whole file. Returns null if it does not exist.</summary>
    /// <param name="action">The transaction, which must include the Server.</param>
    /// <param name="server">The file Server's name, for example "osaka.files".</param>
    /// <param name="path">Relative to the Server's root, with '/' as the separator.</param>
    /// <param name="forUpdate">Takes an exclusive lock, so that a later write cannot deadlock.</param>
    /// <param name="cancellation">Cancels the wait. The transaction then becomes rollback-only.</param>
    public async Task<byte[]?> ReadAsync(
        AtomicAction action, string server, string path, bool forUpdate = false,
        CancellationToken cancellation = default)
    {
        using FileCall call = await BeginAsync(action, server, path, cancellation).ConfigureAwait(false);
        byte[] content = [];
        long offset = 0;
        while (true)
        {
            ReadFile read = new(forUpdate, offset, FileLimits.ContentOctetsMax);
            FilesReply part = await call.AskAsync(read).ConfigureAwait(false);
            if (!part.Exists)
            {
                return null;
            }

            if (offset == 0)
            {
                content = new byte[WholeSize(path, part.Size)];
            }

            int taken = Math.Min(part.Content.Length, content.Length - (int)offset);
            part.Content[..taken].CopyTo(content.AsMemory((int)offset));
            offset += taken;
            if (offset >= content.Length || part.Content.IsEmpty)
            {
                return content;
            }
        }
    }

    /// <summary>
    /// Reads a part of a file, of at most 1,008 KiB. Returns null if the file does not exist.
    /// </summary>
    public async Task<ReadOnlyMemory<byte>?> ReadPartAsync(
        AtomicAction action, string server, string path, long offset, int length,
        CancellationToken cancellation = default)
    {
        ReadFile read = new(false, offset, length);
        FilesReply part = await AskAsync(action, server, path, read, cancellation).ConfigureAwait(false);
        return part.Exists ? part.Content : default(ReadOnlyMemory<byte>?); // null would convert to an empty part
    }

    /// <summary>
    /// Reads a file as UTF-8 text, or in the encoding that its byte order mark names. The mark is not returned.
    /// Returns null if the file does not exist.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is not valid text in that encoding.</exception>
    public async Task<string?> ReadTextAsync(
        AtomicAction action, string server, string path, bool forUpdate = false,
        CancellationToken cancellation = default)
    {
        byte[]? content = await ReadAsync(action, server, path, forUpdate, cancellation).ConfigureAwait(false);
        return content is null ? null : StrictText.Decode(content, $"'{path}' at {server}");
    }

    /// <summary>Returns the size of a file, or null if it does not exist.</summary>
    public async Task<long?> SizeAsync(
        AtomicAction action, string server, string path, CancellationToken cancellation = default)
    {
        FilesReply reply = await AskAsync(action, server, path, new ReadFile(false, 0, 0), cancellation)
            .ConfigureAwait(false);
        return reply.Exists ? reply.Size : null;
    }

    /// <summary>Writes to an existing file at an offset, and extends it if necessary.</summary>
    public Task WriteAsync(
        AtomicAction action, string server, string path, long offset, ReadOnlyMemory<byte> content,
        CancellationToken cancellation = default) =>
        AskAsync(action, server, path, new WriteFile(offset, content), cancellation);

    /// <summary>Appends to an existing file.</summary>
    public Task AppendAsync(
        AtomicAction action, string server, string path, ReadOnlyMemory<byte> content,
        CancellationToken cancellation = default) =>
        AskAsync(action, server, path, new AppendFile(content), cancellation);

    /// <summary>Appends UTF-8 text to an existing file.</summary>
    public Task AppendTextAsync(
        AtomicAction action, string server, string path, string text, CancellationToken cancellation = default) =>
        AppendAsync(action, server, path, Encoding.UTF8.GetBytes(text), cancellation);

    /// <summary>Replaces the contents of a file. Creates the file and its directories if they are missing.</summary>
    public Task ReplaceAsync(
        AtomicAction action, string server, string path, ReadOnlyMemory<byte> content,
        CancellationToken cancellation = default) =>
        AskAsync(action, server, path, new ReplaceFile(content), cancellation);

    /// <summary>Replaces the contents of a file with UTF-8 text.</summary>
    public Task ReplaceTextAsync(
        AtomicAction action, string server, string path, string text, CancellationToken cancellation = default) =>
        ReplaceAsync(action, server, path, Encoding.UTF8.GetBytes(text), cancellation);

    /// <summary>Deletes an existing file.</summary>
    public Task DeleteAsync(
        AtomicAction action, string server, string path, CancellationToken cancellation = default) =>
        AskAsync(action, server, path, new DeleteFile(), cancellation);

    /// <summary>
    /// Moves an existing file to a path at the same Server at which there is none, without reading it. Creates the
    /// directories that are missing. The transaction cannot also write or append to a file that it moves from the disk.
    /// </summary>
    public async Task MoveAsync(
        AtomicAction action, string server, string path, string newPath, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(newPath);
        ThrowIfUnfit(action, newPath);
        if (action.PlaceOf(server).Begun?.Addresses.Contains(MoveFile.Announced) == false)
        {
            throw FileCall.Failed(action, new Refusal(
                RefusalCode.Resource, $"'{server}' cannot move files. If it is a file Server of 0.7.0, upgrade it."));
        }

        using FileCall call = await BeginAsync(action, server, path, cancellation, newPath).ConfigureAwait(false);
        await call.AskAsync(new MoveFile(newPath)).ConfigureAwait(false);
    }

    /// <summary>Closes all connections.</summary>
    public async ValueTask DisposeAsync()
    {
        Task<FilesConnection>[] open;
        lock (_connections)
        {
            if (_disposed)
            {
                return;
            }

            _disposed = true;
            open = [.. _connections.Values];
            _connections.Clear();
        }

        await _over.CancelAsync().ConfigureAwait(false); // whoever still connects need not wait for it
        foreach (Task<FilesConnection> opening in open)
        {
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening.IsCompletedSuccessfully)
            {
                await opening.Result.DisposeAsync().ConfigureAwait(false);
            }
        }

        _over.Dispose();
    }

    private static long WholeSize(string path, long size) => size <= FileLimits.BranchOctetsMax
        ? size
        : throw new CcrRefusedException(new Refusal(
            RefusalCode.Limit, $"'{path}' has {size} bytes, too many to be read at once: read it in parts."));

    private async Task<FilesReply> AskAsync(
        AtomicAction action, string server, string path, FileOperation operation, CancellationToken cancellation)
    {
        using FileCall call = await BeginAsync(action, server, path, cancellation).ConfigureAwait(false);
        return await call.AskAsync(operation).ConfigureAwait(false);
    }

    private async Task<FileCall> BeginAsync(
        AtomicAction action, string server, string path, CancellationToken cancellation, string? newPath = null)
    {
        ThrowIfUnfit(action, path);
        ServerPlace place = action.PlaceOf(server);
        BegunAt begun = place.Begun
            ?? throw new InvalidOperationException($"'{server}' did not begin a branch of {action.Id}.");
        if (!begun.Addresses.Any(address => address.Split(':')[0] is "tcp" or "unix"))
        {
            throw FileCall.Failed(action, NoFileServer(place, "It has announced no socket."));
        }

        FileCall call = new(action, server, begun.Incarnation, path, newPath, cancellation);
        try
        {
            string address = AddressOf(action, server, begun);
            await call.OpenAsync(() => ConnectAsync(address, action, place, path)).ConfigureAwait(false);
            return call;
        }
        catch
        {
            call.Dispose();
            throw;
        }
    }

    private static Refusal NoFileServer(ServerPlace place, string why) => new(
        RefusalCode.Resource,
        $"'{place.Server}' is not a file Server. {why} That of its node is usually '{place.Node}.files'.");

    /// <summary>A request that cannot be encoded or decoded would end the connection of all transactions.</summary>
    private static void ThrowIfUnfit(AtomicAction action, string path)
    {
        ArgumentNullException.ThrowIfNull(action);
        ArgumentNullException.ThrowIfNull(path);
        if (FileLimits.PathTooLong(path) is { } refusal)
        {
            throw FileCall.Failed(action, refusal);
        }
    }

    /// <summary>
    /// The Unix socket at the Client's own node, TCP at any other: the path of another machine's socket may well exist
    /// on this one, and be another Server's.
    /// </summary>
    private static string AddressOf(AtomicAction action, string server, BegunAt begun)
    {
        bool isOwnNode = action.PlaceOf(server).Node == action.Id.Owner.Node;
        string kind = isOwnNode ? "unix:" : "tcp:";
        return begun.Addresses.FirstOrDefault(address => address.StartsWith(kind, StringComparison.Ordinal))
            ?? begun.Addresses.FirstOrDefault(address => address.StartsWith("tcp:", StringComparison.Ordinal))
            ?? throw new CcrRefusedException(new Refusal(
                RefusalCode.ServerLost, $"'{server}' has announced no address that this node can reach."));
    }

    /// <summary>All who ask the same Server share one attempt; none waits for another Server's.</summary>
    private Task<FilesConnection> ConnectAsync(string address, AtomicAction action, ServerPlace place, string path)
    {
        lock (_connections)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (_connections.TryGetValue(address, out Task<FilesConnection>? known) && !IsOver(known))
            {
                return known;
            }

            return _connections[address] = OpenAsync(address, action, place, path, _over.Token);
        }
    }

    /// <summary>Ccr's own file Server is known by its addresses. Any other is asked first.</summary>
    private static async Task<FilesConnection> OpenAsync(
        string address, AtomicAction action, ServerPlace place, string path, CancellationToken over)
    {
        if (address.StartsWith("tcp:", StringComparison.Ordinal) && action.Client.Tls.IsHidden)
        {
            throw new CcrRefusedException(new Refusal(
                RefusalCode.Resource,
                $"'{place.Server}' is on another node, and ARTEMIS hides this node's keys from the programs of a "
                + "group. Use the file Server of the group's own node, or run this client outside the group."));
        }

        FilesConnection connection =
            await FilesConnection.OpenAsync(address, place.Node, action.Client.Tls, over).ConfigureAwait(false);
        FilesRequest question = new(0, action.Id, place.Begun!.Incarnation ^ 1, path, new ReadFile(false, 0, 0));
        if (!place.Begun.Addresses.Any(NodeLayout.IsFilesAddress)
            && await connection.WhyNoAnswerAsync(question, over).ConfigureAwait(false) is { } why)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            ObjectDisposedException.ThrowIf(over.IsCancellationRequested, typeof(CcrFiles));
            throw new CcrRefusedException(NoFileServer(place, why));
        }

        return connection;
    }

    private static bool IsOver(Task<FilesConnection> connection) =>
        connection.IsCompletedSuccessfully ? connection.Result.IsClosed : connection.IsCompleted;
}
