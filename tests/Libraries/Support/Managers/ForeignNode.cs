using System.Threading.Channels;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.TestSupport;

/// <summary>
/// A node of another make, as subordinate: it listens, says only what asn1/README.md asks for, and answers the APDUs
/// of its branches as the test says.
/// </summary>
internal sealed class ForeignNode : IFrameSink, IAsyncDisposable
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    private readonly Channel<Apdu> _told = Channel.CreateUnbounded<Apdu>();
    private readonly Func<Apdu, IReadOnlyList<Apdu>> _answer;
    private readonly string _locationAddress;
    private readonly FrameListener _listener;

    private ForeignNode(string name, Func<Apdu, IReadOnlyList<Apdu>> answer, string locationAddress)
    {
        Identity = new ManagerIdentity(NodeName.Parse(name), new LogIdentity(4711), 1);
        _answer = answer;
        _locationAddress = locationAddress;
        _listener = FrameListener.Start("tcp:127.0.0.1:0", this);
    }

    public ManagerIdentity Identity { get; }

    /// <summary>Where it listens, "HOST:PORT".</summary>
    public string Address => _listener.Address["tcp:".Length..];

    /// <summary>True once it has got a report of waits, which its welcome has not offered to take.</summary>
    public bool HasGotWaits { get; private set; }

    /// <summary>Starts one.</summary>
    /// <param name="name">The node's name.</param>
    /// <param name="answer">What it says to each APDU, in order; nothing is an answer too.</param>
    /// <param name="locationAddress">Who answers look-ups for it, "HOST:PORT"; empty: nobody.</param>
    public static ForeignNode Start(
        string name, Func<Apdu, IReadOnlyList<Apdu>> answer, string locationAddress = "") =>
        new(name, answer, locationAddress);

    /// <summary>The next APDU that it was told, which has to be of this kind.</summary>
    public async Task<T> ToldAsync<T>()
        where T : Apdu
    {
        using CancellationTokenSource limit = new(s_patience);
        Apdu apdu = await _told.Reader.ReadAsync(limit.Token);
        return apdu as T
            ?? throw new InvalidOperationException($"{typeof(T).Name} was expected, and this came: {apdu}");
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        switch (LinkMessage.Decode(frame, out BerStatus _))
        {
            case LinkHello:
                connection.Send<LinkMessage>(new LinkWelcome(1, Identity, 1, Address, _locationAddress));
                break;
            case Associate asked:
                InitializeRc plain = new(VersionNumber.Version2, CcrRequirements.StaticCommitment, true);
                connection.Send<LinkMessage>(new Associated(asked.Association, plain));
                break;
            case Ping ping:
                connection.Send<LinkMessage>(new Pong(ping.Reference));
                break;
            case WaitNews:
                HasGotWaits = true;
                break;
            case Data data:
                _told.Writer.TryWrite(data.Apdu);
                foreach (Apdu apdu in _answer(data.Apdu))
                {
                    connection.Send<LinkMessage>(new Data(data.Association, apdu));
                }

                break;
        }
    }

    /// <inheritdoc/>
    public void OnBatchEnd(FramedConnection connection) => connection.Flush();

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
    }

    /// <summary>Ends its connections, and listens no more.</summary>
    public ValueTask DisposeAsync() => _listener.DisposeAsync();
}
