using System.Net.Sockets;
using System.Threading.Channels;
using Ccr.Transport;

namespace Ccr.Osi.Tests;

/// <summary>The other end of one association on a real socket, driven by a test with APDUs or with raw bytes.</summary>
internal sealed class TestPartner : IFrameSink, IAsyncDisposable
{
    private static readonly FramedConnectionOptions Unframed = new() { IsUnframed = true, FrameOctetsMax = 4 << 20 };

    private readonly Channel<byte[]> _input = Channel.CreateUnbounded<byte[]>();
    private readonly List<OsiEvent> _events = [];
    private FramedConnection _socket = null!;

    /// <summary>Null if the test uses raw bytes only.</summary>
    public OsiAssociation? Association { get; private init; }

    public List<byte> Received { get; } = [];

    public static async Task<TestPartner> ConnectAsync(
        TestNode node, OsiAssociation? association = null, NodeCredentials? credentials = null)
    {
        TestPartner partner = new() { Association = association };
        Carrier carrier = await FrameDialer.ConnectToNodeAsync(
            "tcp" + node.OsiAddress["osi".Length..], NodeName.Parse(node.Manager.Node), credentials, Wait.Token());
        partner._socket = FramedConnection.Start(carrier, partner, Unframed);
        return partner;
    }

    /// <summary>Associates as the partner "bank".</summary>
    public static async Task<TestPartner> CallAsync(TestNode node, NodeCredentials? credentials = null)
    {
        TestPartner partner = await ConnectAsync(
            node, OsiAssociation.Initiator(OsiIdentifiers.Default, Bank, new(Tokyo, false), new()), credentials);
        Assert.IsType<AssociateAccepted>(await partner.NextAsync());
        return partner;
    }

    /// <summary>Takes the node's next call to the partner "bank", up to the A-ASSOCIATE indication.</summary>
    public static async Task<TestPartner> AnswerAsync(TcpListener listener)
    {
        TestPartner partner = new() { Association = OsiAssociation.Responder(OsiIdentifiers.Default, Bank) };
        partner._socket = FramedConnection.Start(await listener.AcceptSocketAsync(Wait.Token()), partner, Unframed);
        Assert.False(Assert.IsType<AssociateRequested>(await partner.NextAsync()).HasExtensions);
        return partner;
    }

    public static async Task<TestPartner> AcceptAsync(TcpListener listener)
    {
        TestPartner partner = await AnswerAsync(listener);
        partner.Association!.Accept(new InitializeRc());
        return partner.Send();
    }

    public TestPartner Send(params Apdu[] apdus)
    {
        Array.ForEach(apdus, apdu => Association!.Send(apdu));
        return Write(Association!.TakeOutput());
    }

    public TestPartner Write(byte[] bytes)
    {
        _socket.SendEncoded(bytes);
        _socket.Flush();
        return this;
    }

    /// <summary>The next event, or null if the association has ended.</summary>
    public async Task<OsiEvent?> NextAsync()
    {
        while (Send()._events.Count == 0 && Association!.End is null)
        {
            Association.Receive(await ReadAsync(), _events);
        }

        OsiEvent? next = _events.FirstOrDefault();
        _events.Remove(next!);
        return next;
    }

    /// <summary>Also checks that the node has sent no user data so far.</summary>
    public async Task<T> ExpectAsync<T>()
        where T : Apdu
    {
        Apdu apdu = Assert.IsType<ApduReceived>(await NextAsync()).Apdu;
        Assert.All(Apdus(), one => Assert.False(one.User.IsPresent));
        return Assert.IsType<T>(apdu);
    }

    public async Task PrepareAsync(BeginRi begin)
    {
        await Send(begin).ExpectAsync<BeginRc>();
        await Send(new PrepareRi()).ExpectAsync<ReadyRi>();
    }

    /// <summary>Reads until the description of the received stream has a text, and returns the description.</summary>
    public async Task<string> ReadUntilAsync(string text)
    {
        while (!Describe(Received).Contains(text, StringComparison.Ordinal))
        {
            await ReadAsync();
        }

        return Describe(Received);
    }

    public IEnumerable<Apdu> Apdus() => OsiDecoder.Decode([.. Received]).SelectMany(unit => unit.Values)
        .Select(value => Apdu.Decode(value.Bytes, out _)!);

    public Task ClosedAsync() => _socket.Ended.WaitAsync(Wait.Limit);

    public ValueTask DisposeAsync() => _socket.DisposeAsync();

    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame) =>
        _input.Writer.TryWrite(frame.ToArray());

    public void OnClosed(FramedConnection connection, string reason) => _input.Writer.Complete();

    private async Task<byte[]> ReadAsync()
    {
        if (!await _input.Reader.WaitToReadAsync(Wait.Token()))
        {
            Assert.Fail($"The connection closed after:\n{Describe(Received)}");
        }

        byte[] bytes = await _input.Reader.ReadAsync();
        Received.AddRange(bytes);
        return bytes;
    }
}
