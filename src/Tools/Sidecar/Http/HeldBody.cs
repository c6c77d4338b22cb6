using System.Net;

namespace Ccr.Sidecar;

/// <summary>A whole HTTP body in memory. It counts against the budget until it is disposed of.</summary>
internal sealed class HeldBody : HttpContent
{
    /// <summary>Small enough to stay out of the heap of large objects, which is not compacted.</summary>
    public const int PieceBytes = 64 << 10;

    private const int FirstPieceBytes = 2 << 10;

    private readonly MemoryBudget.Share _share;
    private List<ReadOnlyMemory<byte>> _pieces = [];

    private HeldBody(MemoryBudget budget) => _share = budget.NewShare();

    public IReadOnlyList<ReadOnlyMemory<byte>> Pieces => _pieces;

    public long Length { get; private set; }

    /// <param name="from">The body.</param>
    /// <param name="length">Its length, if known. It is reserved at once, so that some of many bodies fit.</param>
    /// <param name="budget">The budget.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="InvalidOperationException">The body is above its limit or the budget.</exception>
    public static async Task<HeldBody> ReadAsync(
        Stream from, long? length, MemoryBudget budget, CancellationToken cancellation)
    {
        HeldBody body = new(budget);
        try
        {
            body.Reserve(length ?? 0);
            for (bool hasEnded = length == 0; !hasEnded;)
            {
                long wanted = length - body.Length ?? Math.Max(body.Length, FirstPieceBytes);
                byte[] piece = GC.AllocateUninitializedArray<byte>((int)Math.Min(wanted, PieceBytes));
                int count = await from.ReadAtLeastAsync(piece, piece.Length, length is not null, cancellation);
                body._pieces.Add(piece.AsMemory(0, count));
                body.Length += count;
                body.Reserve(length ?? body.Length);
                hasEnded = count < piece.Length || body.Length == length;
            }

            return body;
        }
        catch
        {
            body.Dispose();
            throw;
        }
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        foreach (ReadOnlyMemory<byte> piece in _pieces)
        {
            await stream.WriteAsync(piece, cancellationToken);
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = Length;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        _pieces = [];
        _share.Dispose();
        base.Dispose(disposing);
    }

    private void Reserve(long bytes)
    {
        if (bytes > SidecarLimits.BodyBytes || !_share.TryResize(bytes))
        {
            throw new InvalidOperationException(bytes > SidecarLimits.BodyBytes
                ? $"An HTTP body may have {SidecarLimits.BodyBytes >> 20} MiB in a transaction."
                : _share.Budget.WhyRejected("an HTTP body"));
        }
    }
}
